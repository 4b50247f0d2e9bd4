"""`work CONCURRENCY` runs the worker. `call CALLERS WARMUP SECONDS` keeps jobs open, and prints how many end a second."""

import asyncio
import os
import sys
import time

from queen_ts import AsyncQueen

queen = AsyncQueen()
filling = "x" * int(os.environ.get("FILLING_BYTES", "230"))


def add(data):
    return data["n"] + 1


async def add_async(data):
    return data["n"] + 1


async def call(callers, warmup, seconds):
    count = 0

    async def caller(n):
        nonlocal count
        while True:
            job = await queen.submit("add", {"n": n, "filling": filling})
            assert await job.result() == n + 1
            count += 1

    async with queen, asyncio.TaskGroup() as group:
        await (await queen.submit("add", {"n": 0})).result()
        for n in range(int(callers)):
            group.create_task(caller(n))
        await asyncio.sleep(warmup)
        count, start = 0, time.monotonic()
        print("start", flush=True)
        await asyncio.sleep(seconds)
        print(count, time.monotonic() - start, flush=True)
        group.cancel()


queen.task("add", keep=30)(add if os.environ.get("IN_THREADS") else add_async)
numbers = [float(it) for it in sys.argv[2:]]
asyncio.run(queen.work(int(numbers[0])) if sys.argv[1] == "work" else call(*numbers))
