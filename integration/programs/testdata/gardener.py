"""Is present, and keeps each job until the lease of that job has run out."""
import sys

import edgeraft

er = edgeraft.connect()
with er.present("alive/" + sys.argv[1], "yes", ttl=5):
    er.queue("water").put({"bed": 3})
    for job in er.queue("water", ttl=5):
        with job:
            print("attempt", job.attempts)
            job.lost.wait()
            print("lost")
        print("given back")
