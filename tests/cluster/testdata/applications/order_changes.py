"""Inserts, updates and deletes rows of shop.orders until its input ends: order_changes.py HOST USER PASSWORD

It keeps its own copy of the table, and then compares. Each write is repeated until it is acknowledged. Any error that a failover or
a conflict does not explain ends the program.
"""

import random
import select
import sys
import time

import pymysql

REPEATABLE = {1047, 1053, 1180, 1205, 1213, 1290, 1317, 1927, 2003, 2006, 2013}
host, user, password = sys.argv[1:]
connection = None


def execute(statement, *values):
    global connection
    while True:
        try:
            connection = connection or pymysql.connect(host=host, user=user, password=password, database="shop", autocommit=True, connect_timeout=1)
            with connection.cursor() as cursor:
                cursor.execute(statement, values)
                return cursor.fetchall()
        except pymysql.Error as error:
            if error.args[0] not in REPEATABLE:
                raise
            connection = None
            time.sleep(0.05)


want = dict(execute("SELECT id, total FROM orders"))
highest, writes, waits = max(want), 0, []
print("writing", flush=True)
while not select.select([sys.stdin], [], [], 0.005)[0]:
    writes, row, begin = writes + 1, random.randint(1, highest), time.monotonic()
    if writes % 4 == 0:
        execute("DELETE FROM orders WHERE id = %s", row)
        want.pop(row, None)
    elif writes % 4 == 1:
        highest += 1
        execute("INSERT INTO orders (id, customer, total) VALUES (%s, 1, %s) ON DUPLICATE KEY UPDATE id = id", highest, writes)
        want[highest] = writes
    elif writes % 4 == 2:
        execute("UPDATE customers SET visits = %s WHERE id = 1", writes)
    elif row in want:
        execute("UPDATE orders SET total = %s WHERE id = %s", writes, row)
        want[row] = writes
    waits.append(time.monotonic() - begin)

got = dict(execute("SELECT id, total FROM orders"))
wrong = [(row, got.get(row), want.get(row)) for row in got.keys() | want.keys() if got.get(row) != want.get(row)]
print(f"{writes} writes, {len(got)} rows; the longest writes took", *(f"{wait:.2f} s" for wait in sorted(waits)[-3:]))
if wrong:
    sys.exit(f"{len(wrong)} rows differ; (id, got, want): {wrong[:10]}")
