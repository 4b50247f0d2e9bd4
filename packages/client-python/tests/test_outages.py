"""Leases, restarts and the loss of a leader."""

import asyncio
import signal
import time
from contextlib import ExitStack

import pytest
from support import Broker, eventually, free_port, program, working

from queen_ts import AsyncQueen, Queen, QueenError

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("ordered", [True, False])
def test_a_lease_is_renewed_while_a_task_blocks_its_loop(queen, broker, name, ordered):
    @queen.task(name, ordered=ordered)
    async def run(_, job):
        time.sleep(5)  # noqa: ASYNC251
        return job.attempt

    broker.api("POST", "/configure", {"queue": name, "options": {"leaseTime": 2}})
    with working(queen):
        job = queen.submit(name)
        assert (job.result(60), job.status()["attempts"]) == (1, 1)


def test_a_lost_lease_stops_the_code(queen, broker, name):
    stopped = []

    @queen.task(name)
    def run(_, job):
        if not stopped:
            try:
                broker.api("POST", f"/consumer-groups/tasks/queues/{name}/inflight/release", {})
                job.check(60)
            finally:
                stopped.append(job.stopped)
        return "again"

    broker.api("POST", "/configure", {"queue": name, "options": {"leaseTime": 2}})
    with working(queen, 1):
        assert (queen.submit(name).result(60), stopped) == ("again", ["lease_lost"])


def test_a_deadline_stops_the_code(queen, name):
    queen.task(name, deadline=1)(lambda _, job: job.check(600))
    with working(queen) as work, pytest.raises(QueenError) as caught:
        queen.submit(name).result(60)
    assert caught.value.code == "job_deadline" and work.done()


def test_the_longest_retry_after_is_bounded(proxy, name):
    proxy.faults = {"/pop": [(429, {"Retry-After": "99999999"}, b"")]}
    with Queen(proxy.url) as queen:
        queen.task(name)(lambda n: n)
        with working(queen):
            assert queen.submit(name, 1).result(60) == 1


@pytest.mark.parametrize("ordered", [True, False])
def test_a_result_outlives_a_restart(tmp_path, name, ordered):
    runs = []
    with Broker(tmp_path) as broker, Queen(broker.url) as queen:

        @queen.task(name, ordered=ordered)
        def run(n):
            runs.append(n)
            if n == 1:
                broker.kill()
                broker.start()
            return n

        with working(queen):
            assert [queen.submit(name, n).result(60) for n in (1, 2)] == runs == [1, 2]


def test_signals_end_a_worker_with_a_job_and_no_broker(tmp_path, name):
    with Broker(tmp_path) as broker, Queen(broker.url) as queen:
        queen.submit(name)
        with program(broker.url, f"queen.task('{name}')(lambda _: print() or input()); queen.work()") as worker:
            worker.stdout.readline()
            broker.kill()
            print(file=worker.stdin, flush=True)
            eventually(lambda: worker.terminate() or worker.poll())


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_three_nodes_lose_their_leader(tmp_path, fault):
    ports = {id: (free_port(), free_port()) for id in (1, 2, 3)}
    env = {
        "QUEEN_HTTP_WORKERS": "2",
        "QUEEN_RAFT_REPLICATOR": "raft",
        "QUEEN_RAFT_PEERS": ",".join(f"{id}=127.0.0.1:{raft}/127.0.0.1:{http}" for id, (raft, http) in ports.items()),
    }
    with ExitStack() as stack:
        nodes = {}
        for id, (raft, http) in ports.items():
            own = {"QUEEN_RAFT_NODE_ID": str(id), "QUEEN_RAFT_LISTEN": f"127.0.0.1:{raft}"}
            nodes[id] = stack.enter_context(Broker(tmp_path / str(id), http, **env, **own))
        eventually(lambda: all(node.is_ready() for node in nodes.values()))
        leader = nodes.pop(int(eventually(lambda: nodes[1].api("GET", "/raft/status")["leaderId"])))
        queen, runs = AsyncQueen([leader.url, *(node.url for node in nodes.values())]), []

        async def run(item, job):
            runs.append(item)
            if item == ["free", 0, 10]:
                leader.process.send_signal(fault)
            job.progress(item)
            await asyncio.sleep(0.01)
            return item

        queen.task("free")(run)
        queen.task("ordered", partition=lambda item: item[1])(run)

        async def caller(task, key):
            items = [[task, key, n] for n in range(30)]
            for start in range(0, 30, 3):
                jobs = await asyncio.gather(*(queen.submit(task, item) for item in items[start : start + 3]))
                assert [await job.result(120) for job in jobs] == items[start : start + 3]
            seen = [item for item in runs if item[:2] == [task, key]]
            assert (seen if task == "ordered" else sorted(seen)) == items

        async def main():
            async with queen, asyncio.TaskGroup() as group:
                group.create_task(queen.work(16))
                await asyncio.gather(*(caller(task, key) for task in ("free", "ordered") for key in range(10)))
                group.cancel()

        asyncio.run(main())
