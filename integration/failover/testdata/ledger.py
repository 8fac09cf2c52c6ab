"""ledger.py DATABASE RECORD: commits rows, and records each start and each commit outside of the device.

A line of the record has an event, the token, the number of rows, their sum and the time.
"""

import os
import random
import sqlite3
import sys
import time

record = os.open(sys.argv[2], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
rows = total = 0


def note(event: str) -> None:
    os.write(record, f"{event} {os.environ['EDGERAFT_TOKEN']} {rows} {total} {time.monotonic_ns()}\n".encode())


try:
    db = sqlite3.connect(sys.argv[1], isolation_level=None)
    db.executescript("""pragma journal_mode=wal; pragma synchronous=full; pragma wal_autocheckpoint=40;
        create table if not exists ledger(id integer primary key, amount, text);
        create index if not exists amounts on ledger(amount)""")
    sound = db.execute("pragma integrity_check").fetchall() == [("ok",)]
    rows, total = db.execute("select count(*), coalesce(sum(amount), 0) from ledger").fetchone()
    note("start" if sound else "corrupt")
    while True:
        amount = random.randrange(10**9)
        rows += 1
        total += amount
        note("begin")
        db.execute("insert into ledger values(?, ?, randomblob(300))", (rows, amount))
        note("commit")
        time.sleep(0.1)
except sqlite3.DatabaseError as error:
    if "malformed" in str(error) or "locked" in str(error) or "not a database" in str(error):
        note("corrupt")
    raise
