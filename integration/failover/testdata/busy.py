"""A busy SQLite database in WAL mode: each commit adds a row, and changes rows all over the file.

busy.py make DATABASE MEGABYTES
busy.py run DATABASE CONTROL

A run creates CONTROL/TOKEN after its first checkpoints. It leaves the database alone if CONTROL/idle exists.
"""

import itertools
import os
import pathlib
import random
import signal
import sqlite3
import sys
import time

INSERT = "insert into readings(at, value, padding) values(?, random(), randomblob(100) || zeroblob(800))"

if sys.argv[1] == "make":
    db = sqlite3.connect(sys.argv[2])
    db.executescript("""create table readings(id integer primary key, at, value, padding);
        create index by_value on readings(value)""")
    db.executemany(INSERT, [(0,)] * (int(sys.argv[3]) * 1000))
    db.commit()
    db.execute("pragma journal_mode=wal")
    db.close()
    sys.exit()

control = pathlib.Path(sys.argv[3])
while (control / "idle").exists():
    signal.pause()
db = sqlite3.connect(sys.argv[2], timeout=30)
db.executescript("pragma synchronous=normal; pragma wal_autocheckpoint=100")
for commits in itertools.count():
    last = db.execute(INSERT, (time.time(),)).lastrowid
    db.executemany("update readings set value = random() where id = ?", [(random.randint(1, last),) for _ in range(3)])
    db.commit()
    if commits == 40:
        (control / os.environ["EDGERAFT_TOKEN"]).touch()
    time.sleep(0.04)
