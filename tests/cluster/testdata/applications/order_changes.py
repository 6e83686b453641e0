"""Inserts, updates and deletes rows of shop.orders until its input ends.

It keeps its own copy of the table, and then compares. Each write is repeated until it is acknowledged. Any error that a failover or
a conflict does not explain ends the program. For each line of its input, it prints the longest write since the line before, in seconds.
"""

import argparse
import os
import random
import select
import sys
import time

import pymysql

parser = argparse.ArgumentParser(description=__doc__)
for name in "host", "user", "password":
    parser.add_argument(name)
parser.add_argument("--strict", action="store_true", help="end at any error, and keep each transaction open for a moment")
parser.add_argument("--lowest", type=int, default=1, help="neither read nor change the rows with a lower ID")
options = parser.parse_args()

REPEATABLE = set() if options.strict else {1047, 1053, 1180, 1205, 1213, 1290, 1317, 1927, 2003, 2006, 2013}
connection = None


def execute(statement, *values):
    global connection
    while True:
        try:
            connection = connection or pymysql.connect(
                host=options.host, user=options.user, password=options.password, database="shop", autocommit=True, connect_timeout=1
            )
            with connection.cursor() as cursor:
                cursor.execute(statement, values)
                return cursor.fetchall()
        except pymysql.Error as error:
            if error.args[0] not in REPEATABLE:
                raise
            connection = None
            time.sleep(0.05)


def write(statement, *values):
    if not options.strict:
        execute(statement, *values)
        return
    execute("BEGIN")
    execute(statement, *values)
    time.sleep(0.01)  # so that DDL finds an open transaction to abort
    execute("COMMIT")


def read_totals():
    return dict(execute("SELECT id, total FROM orders WHERE id >= %s", options.lowest))


want = read_totals()
highest, writes, longest = max(want), 0, 0
print("writing", flush=True)
while True:
    if select.select([sys.stdin], [], [], 0.005)[0]:
        if not os.read(sys.stdin.fileno(), 1):
            break
        print(f"{longest:.2f}", flush=True)
        longest = 0
    writes, row, begin = writes + 1, random.randint(options.lowest, highest), time.monotonic()
    if writes % 4 == 0:
        write("DELETE FROM orders WHERE id = %s", row)
        want.pop(row, None)
    elif writes % 4 == 1:
        highest += 1
        write("INSERT INTO orders (id, customer, total) VALUES (%s, 1, %s) ON DUPLICATE KEY UPDATE id = id", highest, writes)
        want[highest] = writes
    elif writes % 4 == 2:
        write("UPDATE customers SET visits = %s WHERE id = 1", writes)
    elif row in want:
        write("UPDATE orders SET total = %s WHERE id = %s", writes, row)
        want[row] = writes
    longest = max(longest, time.monotonic() - begin)

got = read_totals()
wrong = [(row, got.get(row), want.get(row)) for row in got.keys() | want.keys() if got.get(row) != want.get(row)]
print(f"{writes} writes, {len(got)} rows")
if wrong:
    sys.exit(f"{len(wrong)} rows differ; (id, got, want): {wrong[:10]}")
