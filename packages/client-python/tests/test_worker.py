"""What a task gets, and how its attempts end."""

import asyncio
import signal
import sys
import threading
import time
from datetime import UTC, datetime

import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from pydantic import BaseModel, Field, computed_field
from support import eventually, program, working

from queen_ts import Context, NonRetryableError, PauseKeyError, Queen, QueenError


def failure(job):
    with pytest.raises(QueenError) as caught:
        job.result(60)
    return caught.value


def test_retries_keep_the_idempotency_key(queen, broker, name):
    seen = []

    @queen.task(name, retries=2, backoff="1ms", deadline="1h", keep="2d")
    def run(_, job):
        seen.append((job.idempotency_key, job.attempt))
        job.progress({"attempt": job.attempt})
        raise KeyError("\ud800" + "😀" * 5000)

    with working(queen):
        error = failure(job := queen.submit(name))
    assert (error.code, str(error)[:10], error.body["progress"]) == ("job_failed", "KeyError: ", {"attempt": 3})
    assert seen == [(job.id, 1), (job.id, 2), (job.id, 3)]
    options = {"preset": "jobs", "leaseTime": 30}
    assert options.items() <= broker.api("GET", f"/resources/queues/{name}")["options"].items()
    group = broker.api("GET", f"/consumer-groups/tasks/queues/{name}/mode")
    assert group["mode"] == "pop"
    assert {"retryLimit": 2, "jobDeadlineSeconds": 3600, "jobKeepSeconds": 172800}.items() <= group["task"].items()


def test_a_debounced_task_needs_a_key_from_another_program(queen, broker, name):
    queen.task(name, debounce={"key": lambda it: it[0], "wait": "1h", "at_most": "2h"})(lambda it: it)
    first = queen.submit(name, ["a", 1])
    with working(queen), Queen(broker.url) as other:
        path = f"/consumer-groups/tasks/queues/{name}/mode"
        eventually(lambda: not broker.api("GET", path)["task"]["provisional"])
        with pytest.raises(QueenError, match="is debounced"):
            other.submit(name, ["a", 2])
        assert other.submit(name, ["a", 3], key="a").id == queen.submit(name, ["a", 4]).id == first.id
        assert other.submit(name, ["b", 1], key="b").status()["state"] == "waiting"


def test_a_scheduled_job_has_the_brokers_key(queen, broker, name):
    @queen.task(name)
    def run(_, job):
        return job.idempotency_key

    schedule = {"queue": name, "payload": 1, "cron": "0 0 1 1 *", "job": True, "headers": {"runs-task": "1"}}
    broker.api("PUT", f"/schedules/{name}", schedule)
    job = queen.job(broker.api("POST", f"/schedules/{name}/run")["jobId"])
    with working(queen):
        assert job.result(60) != job.id


def test_what_cannot_succeed_fails_at_once(queen, name):
    @queen.task(name)
    async def run(kind):
        if kind == "raise":
            raise NonRetryableError("no such card", code="declined")
        return {"nan": float("nan"), "large": "x" * (3 << 20)}[kind]

    causes = {
        "raise": "NonRetryableError [declined]: no such card",
        "nan": "result is nan",
        "large": "cannot be stored",
    }
    with working(queen):
        for kind, cause in causes.items():
            error = failure(queen.submit(name, kind))
            assert cause in str(error) and error.body["attempts"] == 1


def test_no_exception_ends_the_worker(queen, name):
    async def cancelled(_):
        raise asyncio.CancelledError

    async def exits(_):
        sys.exit(3)

    codes = [cancelled, exits, lambda _: sys.exit(3), lambda _: next(iter(()))]
    for i, code in enumerate(codes):
        queen.task(f"{name}{i}", retries=0)(code)
    with working(queen):
        names = [str(failure(queen.submit(f"{name}{i}"))).split(":")[0] for i in range(4)]
    assert names == ["CancelledError", "SystemExit", "SystemExit", "StopIteration"]


def test_pydantic_validates_the_input(queen, broker, name):
    @queen.task(name)
    def run(orders: list[Order]):
        return orders[0].model_copy(update={"cents": orders[0].cents + 1})

    with working(queen), Queen(broker.url) as other:
        result = queen.submit(name, [Order(cents=1, dueAt=datetime(2030, 1, 1, tzinfo=UTC))]).result(60)
        assert result == {"cents": 2, "dueAt": "2030-01-01T00:00:00Z"}
        assert "[invalid_payload]: input.0.cents: " in str(failure(other.submit(name, [{"cents": "many"}])))
    with pytest.raises(ValueError, match="cents: Field required"):
        queen.submit(name, [{}])


class Order(BaseModel, strict=True):
    cents: int
    due_at: datetime = Field(alias="dueAt")


def test_a_model_is_stored_as_pydantic_writes_it(queen, name):
    class Receipt(BaseModel):
        net_cents: int = Field(serialization_alias="netCents")

    class Invoice(BaseModel):
        @computed_field
        def total(self) -> int:
            return 2

    queen.task(name)(lambda is_receipt: Receipt(net_cents=1) if is_receipt else Invoice())
    with working(queen):
        assert queen.submit(name, False).result(60) == {"total": 2}
        assert queen.submit(name, True).result(60) == {"netCents": 1}


def test_a_plain_function_may_return_a_coroutine(queen, name):
    async def run(n):
        await asyncio.sleep(n)
        return n

    queen.task(name)(lambda n: run(n))  # as many decorators do
    queen.task(name + "a", timeout="50ms", retries=0)(lambda n: run(n))
    with working(queen):
        assert queen.submit(name, 0).result(60) == 0
        assert "timeout" in str(failure(queen.submit(name + "a", 600)))


def test_a_context_with_a_default_is_passed(queen, name):
    @queen.task(name)
    def run(_, job: Context | None = None):
        return job and job.id

    with working(queen):
        assert queen.submit(name, id=name).result(60) == name


def test_a_job_that_waits_for_a_blocked_loop_does_not_time_out(queen, name):
    @queen.task(name + "a", retries=0)
    async def blocks(_):
        queen.submit(name, id=name)
        eventually(lambda: queen.job(name).status()["state"] == "running")
        time.sleep(0.3)  # noqa: ASYNC251

    @queen.task(name, timeout="200ms", retries=0)
    async def quick(_):
        return "ran"

    with working(queen):
        queen.submit(name + "a").result(60)
        assert queen.job(name).result(60) == "ran"


def test_a_queue_that_is_deleted_gets_its_options_again(queen, broker, name, monkeypatch):
    def is_adopted():
        options = broker.http.get(f"/api/v1/resources/queues/{name}").json().get("options", {})
        group = broker.http.get(f"/api/v1/consumer-groups/tasks/queues/{name}/mode").json()
        retries = group.get("options", {}).get("retryLimit")
        return (retries, options.get("preset"), group.get("mode")) == (0, "jobs", "pop")

    monkeypatch.setattr("queen_ts._queues._CHECK_SECONDS", 0.05)
    queen.task(name, retries=0)(lambda n: n)
    with working(queen):
        queen.submit(name).result(60)
        broker.api("DELETE", f"/resources/queues/{name}?force=true")
        queen.submit(name)
        eventually(is_adopted)


def test_a_job_that_fails_after_a_deletion_has_the_retries_of_its_task(queen, broker, name, monkeypatch):
    monkeypatch.setattr("queen_ts._queues._CHECK_SECONDS", 600)
    queen.task(name, retries=0)(lambda n: 1 / n)
    with working(queen):
        queen.submit(name, 1).result(60)
        broker.api("DELETE", f"/resources/queues/{name}?force=true")
        job = queen.submit(name, 0)
        with pytest.raises(QueenError, match="ZeroDivisionError"):
            job.result(60)
    assert job.status()["attempts"] == 1


def test_the_trace_goes_on(queen, name):
    def in_thread(_):
        span = trace.get_current_span()
        return [span.get_span_context().trace_id, span.parent.span_id]

    async def on_loop(_):
        return in_thread(_)

    trace.set_tracer_provider(TracerProvider())
    queen.task(name)(in_thread)
    queen.task(name + "a")(on_loop)
    with working(queen):
        for task in (name, name + "a"):
            with trace.get_tracer("test").start_as_current_span("request") as span:
                job = queen.submit(task)
            assert job.result(60) == [span.context.trace_id, span.context.span_id]


def test_progress_shows_and_a_cancellation_stops_the_code(queen, name):
    stopped = []

    @queen.task(name)
    def in_thread(_, job):
        try:
            job.progress("half")
            job.check(600)
        finally:
            stopped.append(job.stopped)

    @queen.task(name + "a")
    async def on_loop(_, job):
        try:
            job.progress("half")
            await asyncio.sleep(600)
        finally:
            stopped.append(job.stopped)

    with working(queen):
        jobs = [queen.submit(name), queen.submit(name + "a")]
        for job in jobs:
            eventually(lambda job=job: job.status().get("progress") == "half")
            job.cancel()
    assert stopped == ["job_cancelled"] * 2
    assert [failure(job).code for job in jobs] == ["job_cancelled"] * 2


def test_no_retry_runs_beside_a_thread_that_has_timed_out(queen, name):
    events = []

    @queen.task(name, timeout="50ms", retries=1, backoff=0)
    def run(_, job):
        events.append("start")
        eventually(lambda: job.stopped)
        time.sleep(0.1)  # the cleanup
        events.append(job.stopped)

    with working(queen):
        assert str(failure(queen.submit(name))).startswith("TimeoutError: ")
    assert events == ["start", "timeout"] * 2


def test_a_thread_that_ignores_its_timeout_is_interrupted_before_its_retry(queen, name, monkeypatch):
    events = []

    @queen.task(name, timeout="50ms", retries=1, backoff=0)
    def run(_, job):
        events.append("start")
        try:
            while job.attempt == 1 and len(events) == 1:
                time.sleep(0.01)
        finally:
            events.append("end")

    monkeypatch.setattr("queen_ts._worker._GRACE_SECONDS", 0.01)
    with working(queen):
        queen.submit(name).result(60)
    assert events == ["start", "end"] * 2


def test_threads_that_hang_fail_their_jobs_and_at_last_end_the_process(queen, broker, name):
    source = f"""
        queen.task("{name}", timeout="100ms", retries=0)(time.sleep)
        from queen_ts import _worker
        _worker._GRACE_SECONDS = _worker._CLEANUP_SECONDS = 0.01
        try:
            queen.work(2)
        except QueenError as error:
            print(error.code)"""
    with program(broker.url, source) as worker:
        eventually(lambda: broker.http.get(f"/api/v1/resources/queues/{name}").is_success)
        assert "timeout" in str(failure(queen.submit(name, 600)))
        assert "timeout" in str(failure(queen.submit(name, 600)))
        assert worker.communicate(timeout=60)[0] == "tasks_stuck\n"


def test_a_partition_runs_in_order(queen, name):
    seen, failed = [], set()

    @queen.task(name, partition=lambda it: it[0], backoff="1ms")
    async def run(item):
        if item[1] % 4 == 1 and str(item) not in failed:
            failed.add(str(item))
            raise OSError
        await asyncio.sleep(0.002 * (item[1] % 2))
        seen.append(item)

    jobs = [queen.submit(name, [key, n]) for n in range(8) for key in "abc"]
    with working(queen, 12):
        assert [job.result(60) for job in jobs] == [None] * 24
    assert sorted(seen, key=lambda it: it[0]) == [[key, n] for key in "abc" for n in range(8)]


def test_an_ordered_task_of_another_program_needs_a_partition(queen, broker, name):
    def run(_, job):
        return job.partition

    with Queen(broker.url) as other:
        early = other.submit(name, "a")
        queen.task(name, partition=lambda it: it)(run)
        with working(queen), pytest.raises(QueenError, match="is ordered"):
            early.result(60)
        queen.task(name)(run)
        with working(queen):
            queen.submit(name).result(60)
            eventually(lambda: broker.api("GET", f"/consumer-groups/tasks/queues/{name}/mode")["mode"] == "pop")
            assert other.submit(name).result(60) == "Default"
        queen.task(name, partition=lambda it: it)(run)
        with working(queen):
            assert other.submit(name, "a", partition="a").result(60) == "a"
            eventually(lambda: broker.api("GET", f"/consumer-groups/tasks/queues/{name}/mode")["mode"] == "ordered")
            with pytest.raises(QueenError, match="pass the partition"):
                other.submit(name, "a")
    assert broker.api("GET", f"/jobs/counts?queue={name}")["counts"]["completed"] == 3


def test_a_job_that_is_cancelled_in_a_batch_does_not_start(queen, name):
    seen = []

    @queen.task(name, partition=lambda _: "a")
    def run(n):
        seen.append(n)
        if n == 0:
            jobs[1].cancel()
            time.sleep(0.3)  # for a quarter of a second, a pop counts as fresh

    jobs = [queen.submit(name, n) for n in range(3)]
    with working(queen):
        jobs[2].result(60)
    assert seen == [0, 2]


def test_tasks_share_the_slots(queen, name):
    running, order = threading.Lock(), []

    def run(task):
        assert running.acquire(blocking=False)
        order.append(task)
        time.sleep(0.005)
        running.release()

    for task in "ab":
        queen.task(name + task, retries=0)(run)
    jobs = [queen.submit(name + task, task) for task in "ab" for _ in range(10)]
    with working(queen, 1):
        assert [job.result(60) for job in jobs] == [None] * 20
    assert set(order[:10]) == {"a", "b"}


@pytest.mark.parametrize("has_pool", [True, False])
def test_a_pause_holds_back_one_key(queen, broker, name, has_pool):
    seen = []

    @queen.task(name, retries=0)
    def run(delay):
        if delay:
            seen.append(delay)
            raise PauseKeyError(delay)

    if has_pool:
        queen.submit(name, partition="x")
        broker.api("PUT", f"/pools/{name}", {"key": "{key}/*", "groups": [{"queue": name, "group": "tasks"}]})
    with working(queen):
        paused = queen.submit(name, "1h", partition="acme/1")
        eventually(lambda: seen and paused.status()["state"] == "waiting")
        held = queen.submit(name, partition="acme/2" if has_pool else "acme/1")
        queen.submit(name, partition="zeta/1").result(60)
    assert [(it["state"], it["attempts"]) for it in (paused.status(), held.status())] == [("waiting", 0)] * 2


def test_payloads_that_python_reads_badly_do_not_end_the_worker(queen, broker, name):
    queen.task(name)(lambda value: type(value).__name__)
    queen.submit(name)
    for id, payload in (("a", "9" * 5000), ("b", "[" * 19_000 + "]" * 19_000)):
        body = f'{{"jobs":[{{"queue":"{name}","id":"{name}{id}","payload":{payload}}}]}}'
        broker.http.post("/api/v1/jobs", content=body).raise_for_status()
    with working(queen):
        assert [queen.job(name + id).result(60) for id in "ab"] == ["Decimal", "list"]


def test_a_proxy_and_lost_responses_change_nothing(proxy, name, monkeypatch):
    page, past = b"<html>sorry</html>", "Sun, 06 Nov 1994 08:49:37 GMT"
    faults = [(429, {"Retry-After": it}, b"") for it in ("0", "0.05", past, "soon")] + [(429, {}, page)]
    faults += [(status, {}, page) for status in (200, 302, 403, 404, 500, 502)] + [(200, {}, b'{"up":false}')]
    routes = ["/task-queues", "/pop", "/ack", "/jobs/read", "/jobs"]
    seen = []
    monkeypatch.setattr("random.uniform", lambda *_: 0)  # no backoff
    proxy.faults = {route: ["lost", *faults] for route in routes}
    with Queen(proxy.url) as queen:
        queen.task(name)(lambda n: seen.append(n) or n)
        job = queen.submit(name, 1)
        with working(queen):
            assert job.result(20) == 1
    assert seen == [1] and not any(proxy.faults.values())


WAITS_FOR_A_LINE = """
    @queen.task("%s")
    def run(n):
        print("started")
        return input()
"""


@pytest.mark.parametrize(
    ("number", "start"), [(signal.SIGTERM, "queen.work(1)"), (signal.SIGINT, "asyncio.run(notebook())")]
)
def test_a_signal_drains(queen, broker, name, number, start):
    source = f"""{WAITS_FOR_A_LINE % name}
    signal.signal({number}, lambda *_: print("the application's handler"))
    async def notebook():
        queen.work(1)
    {start}"""
    first, second = queen.submit(name), queen.submit(name)
    with program(broker.url, source) as worker:
        assert worker.stdout.readline() == "started\n"
        worker.send_signal(number)
        assert worker.stdout.readline() == "the application's handler\n"
        worker.communicate("done\n", timeout=60)
        assert worker.returncode == 0
    assert (first.result(60), second.status()["attempts"]) == ("done", 0)


def test_a_second_signal_ends_the_worker(queen, broker, name):
    queen.submit(name)
    with program(broker.url, WAITS_FOR_A_LINE % name + "    queen.work()") as worker:
        worker.stdout.readline()
        eventually(lambda: worker.terminate() or worker.poll())
        assert worker.returncode == -signal.SIGTERM


def test_a_task_can_terminate_a_process_that_it_has_forked(queen, broker, name):
    source = f"""
        import multiprocessing
        @queen.task("{name}")
        def run(_):
            fork = multiprocessing.get_context("fork")
            started = fork.Event()
            child = fork.Process(target=lambda: (started.set(), time.sleep(60)))
            child.start(), started.wait(), child.terminate(), child.join()
            return child.exitcode
        queen.work()"""
    with program(broker.url, source):
        assert [queen.submit(name).result(20) for _ in range(2)] == [-signal.SIGTERM] * 2
