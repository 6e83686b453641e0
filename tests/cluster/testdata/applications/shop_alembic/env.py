"""The env.py of any Alembic project. The variables DB_HOST, DB_USER and DB_PASSWORD lead to the database shop."""

import os

from alembic import context
from sqlalchemy import create_engine

url = "mysql+pymysql://{DB_USER}:{DB_PASSWORD}@{DB_HOST}/shop".format_map(os.environ)
with create_engine(url).connect() as connection:
    context.configure(connection=connection)
    with context.begin_transaction():
        context.run_migrations()
