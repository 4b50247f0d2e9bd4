"""The same commands as with_queen.py."""

import os
import sys
import time
from collections import deque

from celery import Celery

app = Celery("bench", broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
# Celery's guide to optimizing advises a large prefetch for short tasks. The early ack, its default, favours it.
app.conf.update(worker_prefetch_multiplier=128, worker_disable_rate_limits=True, result_expires=30)


@app.task(name="add")
def add(data):
    return data["n"] + 1


def call(callers, warmup, seconds):
    def submit(n):
        return n, add.delay({"n": n, "filling": "x" * 230})

    def run(duration):
        count, start = 0, time.monotonic()
        while time.monotonic() - start < duration:
            n, job = jobs.popleft()
            assert job.get(interval=0.001) == n + 1
            jobs.append(submit(n))
            count += 1
        return count, time.monotonic() - start

    submit(0)[1].get()
    jobs = deque(map(submit, range(int(callers))))
    run(warmup)
    print("start", flush=True)
    print(*run(seconds), flush=True)
    os._exit(0)  # each open result would unsubscribe by itself


if sys.argv[1] == "work":
    pool = ["--pool=threads", f"--concurrency={sys.argv[2]}"] if os.environ.get("IN_THREADS") else ["--pool=solo"]
    quiet = ["--without-gossip", "--without-mingle", "--without-heartbeat", "--loglevel=ERROR"]
    app.worker_main(["--quiet", "worker", *pool, *quiet])
else:
    call(*map(float, sys.argv[2:]))
