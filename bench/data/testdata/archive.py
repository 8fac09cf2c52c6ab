"""A large SQLite database in WAL mode. Each commit adds a beat, and counts it in a random row of the archive.

archive.py make DATABASE BYTES
archive.py run DATABASE RECORD closes|dies    appends "start|end SECONDS BEATS" to RECORD
archive.py check DATABASE
"""

import os
import random
import signal
import sqlite3
import sys
import time

PAGE = 4096
began = time.monotonic()
db = sqlite3.connect(sys.argv[2], timeout=60)


def value(query: str) -> int:
    return db.execute(query).fetchone()[0] or 0


def record(event: str, at: float, beats: int) -> None:
    with open(sys.argv[3], "a") as file:
        print(event, at, beats, file=file)


if sys.argv[1] == "make":
    # The filler is quick to make and to send, and has no block of zeros that could become a hole.
    db.executescript("""pragma synchronous=off; pragma journal_mode=off;
        create table beats(id integer primary key); create table archive(id integer primary key, beats, content)""")
    db.execute(
        """with recursive n(i) as (select 1 union all select i + 1 from n where i < ?)
        insert into archive select i, 0, ? from n""",
        (int(sys.argv[3]) // PAGE, b"edgeraft" * 500),
    )
    db.commit()
    db.execute("pragma journal_mode=wal")
    db.close()
elif sys.argv[1] == "run":
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    db.execute("pragma synchronous=normal")
    rows = value("select max(id) from archive")
    beats = value("select max(id) from beats")
    record("start", began, beats)
    # A wait that a pause interrupts may return without a signal.
    while getattr(signal.sigtimedwait([signal.SIGTERM], 0.2), "si_signo", 0) != signal.SIGTERM:
        beats += 1
        db.execute("insert into beats values(?)", (beats,))
        db.execute("update archive set beats = beats + 1 where id = ?", (random.randint(1, rows),))
        db.commit()
    if sys.argv[4] == "closes":
        db.close()
    record("end", time.monotonic(), beats)
    os._exit(0)
else:
    db.execute("begin")
    assert db.execute("pragma quick_check").fetchall() == [("ok",)]
    assert value("select sum(beats) from archive") == value("select count(*) from beats") == value("select max(id) from beats")
