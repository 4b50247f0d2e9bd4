"""Submits, waits, input and access."""

import asyncio
import ssl
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from email.utils import formatdate
from typing import Any

import pytest
from pydantic import BaseModel, SecretStr
from support import SECRET, Broker, eventually, free_port, program, token, working

from queen_ts import AsyncQueen, PauseKeyError, Queen, QueenError


class Login(BaseModel):
    password: SecretStr


class Loose(BaseModel):
    value: Any


CYCLE = []
CYCLE.append(CYCLE)


@pytest.mark.parametrize(
    ("value", "cause"),
    [
        ({"a": [float("nan")]}, r"input.a\[0\] is nan"),
        (float("inf"), "is inf"),
        ({1: "a"}, "the key 1"),
        ({"at": datetime.now(UTC)}, "input.at is a datetime"),
        ((1, 2), "tuple"),
        ({1}, "set"),
        (b"a", "bytes"),
        (Decimal("1.10"), "Decimal"),
        ("\ud800", "surrogates"),
        ([10**5000], "digits"),
        (CYCLE, "contains itself"),
        (Login(password="a"), "input.password would be changed"),
        (Loose(value=float("nan")), "input.value would be changed"),
    ],
    ids=lambda it: type(it).__name__,
)
def test_refuses_what_json_would_change(queen, name, value, cause):
    with pytest.raises((TypeError, ValueError), match=cause):
        queen.submit(name, value)


@pytest.mark.parametrize(
    ("call", "cause"),
    [
        (lambda q: Queen("localhost:6632"), "url must be"),
        (lambda q: Queen(token="a b"), "token must be"),
        (lambda q: Queen("http://localhost", tls=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)), "needs https"),
        (lambda q: q.task(print), "needs a name"),
        (lambda q: q.task("a", timeout="30"), "timeout must be"),
        (lambda q: q.task("a", retries=-1), "retries must be"),
        (lambda q: (q.task("b", backoff=[])(len), q.work()), "backoff"),
        (lambda q: (q.task("b", backoff=[1] * 33)(len), q.work()), "backoff"),
        (lambda q: q.task("a")(lambda: 1), "must take"),
        (lambda q: q.task("a")(lambda a, b, c: 1), "must take"),
        (lambda q: [q.task("a")(it) for it in (len, abs)], "two functions"),
        (lambda q: q.work(), "needs a task"),
        (lambda q: q.submit("a", id="a/b"), "id must have"),
        (lambda q: q.submit("a", partition=1.5), "partition must be"),
        (lambda q: q.job("none").result(), "no job none"),
    ],
)
def test_bad_input_names_its_cause(queen, call, cause):
    with pytest.raises((TypeError, ValueError, QueenError), match=cause):
        call(queen)


def test_values_arrive_unchanged(queen, name):
    name += " /é?%"
    queen.task(name)(lambda value: value)
    values = [None, False, 0, "", [], 2**53 + 1, -(10**40), 1.0, 1e300, "é\0😀", {"data": {"": None}}, "x" * 100_000]
    with working(queen):
        assert repr([job.result(60) for job in [queen.submit(name, it) for it in values]]) == repr(values)


def test_handles(queen, name):
    job = queen.submit(name, 1, id=name, delay=timedelta(hours=1))
    assert queen.submit(name, 2, id=name).id == name
    assert job.status()["waitingFor"] == "delay"
    with pytest.raises(TimeoutError, match=name):
        job.result(0.05)
    assert queen.job(name).cancel()
    for call, code in ((job.result, "job_cancelled"), (lambda: job.send_event("late"), "job_ended")):
        with pytest.raises(QueenError) as caught:
            call()
        assert caught.value.code == code


def test_calls_share_requests_and_fail_alone(proxy, name):
    queen = AsyncQueen(proxy.url)

    @queen.task(name)
    async def double(n):
        return 2 * n

    async def main():
        async with queen:
            submits = [queen.submit(name, "x" * (2 << 20) if n == 7 else n) for n in range(1201)]
            jobs = await asyncio.gather(*submits, return_exceptions=True)
            assert isinstance(jobs.pop(7), QueenError)
            results = asyncio.gather(*(job.result(60) for job in jobs))
            work = asyncio.create_task(queen.work(200))
            assert await results == [2 * n for n in range(1201) if n != 7]
            work.cancel()
            await asyncio.wait([work])

    asyncio.run(main())
    assert len(proxy.paths) < 600


def test_many_waits_behind_a_load_balancer(proxy, name):
    proxy.forgets = True

    async def main():
        async with AsyncQueen(proxy.url) as queen:
            jobs = await asyncio.gather(*(queen.submit(name) for _ in range(1100)))
            waits = [asyncio.create_task(job.result(20)) for job in jobs]
            for n in (0, -1, 1):
                await jobs[n].cancel()
                with pytest.raises(QueenError, match="cancelled"):
                    await waits[n]
        await asyncio.gather(*waits, return_exceptions=True)

    asyncio.run(main())
    assert proxy.paths.count("/jobs/read") < 20


def test_threads_and_event_loops_share_a_client(queen, broker, name):
    async def in_notebook(n):
        return queen.submit(name, n).result(60)

    async def in_new_loop(n):
        async with other:
            return await (await other.submit(name, n)).result(60)

    queen.task(name)(lambda n: -n)
    other = AsyncQueen(broker.url)
    with working(queen), ThreadPoolExecutor(8) as threads:
        for call in (in_notebook, in_new_loop):
            assert list(threads.map(asyncio.run, map(call, range(24)))) == [-n for n in range(24)]


def test_a_client_works_after_a_fork(broker, name):
    source = f"""
        queen.submit("{name}")
        if (pid := os.fork()) == 0:
            print(queen.submit("{name}", id="{name}").id)
            sys.exit()
        os.waitpid(pid, 0)
        print(queen.job("{name}").status()["state"])"""
    with program(broker.url, source) as child:
        assert child.communicate(timeout=60)[0].split() == [name, "waiting"]


def test_reads_every_retry_after():
    forms = {None: 1, "": 1, "0": 1, "0.5": 1, "-3": 1, "nan": 1, "soon": 1, "30": 30, "99999999": 3600, "inf": 3600}
    forms |= {"Sun, 06 Nov 1994 08:49:37 GMT": 1, formatdate(time.time() + 86400, usegmt=True): 3600}
    assert {it: PauseKeyError.from_retry_after(it).seconds for it in forms} == forms


def test_a_call_without_a_broker_ends(name):
    with Queen(f"http://127.0.0.1:{free_port()}", timeout=0.1) as queen, pytest.raises(QueenError, match="no response"):
        queen.submit(name)


def test_close_fails_the_calls_that_are_under_way(queen, broker, name):
    async def main():
        async with AsyncQueen(broker.url) as other:
            calls = [asyncio.create_task(it) for it in (other.job(job.id).result(), other.submit(name))]
            await asyncio.sleep(0)
        return await asyncio.wait_for(asyncio.gather(*calls, return_exceptions=True), 5)

    job = queen.submit(name)
    assert [getattr(it, "code", it) for it in asyncio.run(main())] == ["closed"] * 2


def test_tokens_and_tls(tmp_path, name):
    cert, key = str(tmp_path / "cert"), str(tmp_path / "key")
    request = (
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -addext subjectAltName=IP:127.0.0.1"
    )
    subprocess.run(["openssl", *request.split(), "-out", cert, "-keyout", key], check=True, capture_output=True)
    env = {"QUEEN_TLS_CERT": cert, "QUEEN_TLS_KEY": key, "JWT_ENABLED": "true", "JWT_SECRET": SECRET}
    tls = ssl.create_default_context(cafile=cert)
    with Broker(tmp_path / "data", **env) as broker:
        eventually(broker.is_ready)
        for options, code in (({}, "tls"), ({"tls": tls, "token": "wrong"}, "unauthorized")):
            with Queen(broker.url, **options) as queen:
                queen.task(name)(lambda n: n)
                for call in (queen.work, lambda queen=queen: queen.submit(name)):
                    with pytest.raises(QueenError) as caught:
                        call()
                    assert caught.value.code == code
        # The second worker also changes the mode.
        for given, mode in ((token("admin") + "\n", "ordered"), (lambda: token("read-write"), "pop")):
            with Queen(broker.url, tls=tls, token=given) as queen:
                queen.task(name, ordered=mode == "ordered")(lambda n: n + 1)
                with working(queen):
                    assert queen.submit(name, 1, partition="p").result(60) == 2
            headers = {"Authorization": f"Bearer {token('admin')}"}
            assert broker.api("GET", f"/consumer-groups/tasks/queues/{name}/mode", headers=headers)["mode"] == mode
