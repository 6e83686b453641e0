"""Uses mysqlclient with the pool of SQLAlchemy. proxy/drivers_test.go describes the dialogue."""

import sys
from importlib.metadata import version

from sqlalchemy import URL, create_engine, text

driver, host, port, user, password, database = sys.argv[1:]
engine = create_engine(URL.create(f"mysql+{driver}", user, password, host, int(port), database), pool_pre_ping=True)

print(f"mysqlclient {version('mysqlclient')}, SQLAlchemy {version('sqlalchemy')}", flush=True)
while sys.stdin.readline():
    with engine.begin() as db:
        db.execute(text("UPDATE counter SET n = n + :n WHERE id = 1"), {"n": 1})
        print("open", flush=True)
        sys.stdin.readline()
    # The pool resets the isolation level when it gets the connection back.
    with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as db:
        db.execute(text("INSERT INTO t (v) VALUES (:v)"), {"v": 1})
    with engine.connect() as db:
        n = db.scalar(text("SELECT n FROM counter WHERE id = 1"))
    print(n, flush=True)
