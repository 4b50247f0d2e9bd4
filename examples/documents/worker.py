"""Sends each page to the provider. It needs only the standard library, and SIGTERM lets its jobs finish."""

import http.client
import json
import os
import signal
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import Request, urlopen

NODES = os.environ.get("QUEEN_URL", "http://localhost:6632").split(",")
TOKEN = os.environ.get("QUEEN_TOKEN")
PROVIDER = f"http://127.0.0.1:{os.environ.get('API_PORT', 8080)}/provider"
CONCURRENCY = 8
LEASE_SECONDS = 5
POP = "/pop/queue/pages?consumerGroup=workers&batch=1&wait=true&timeout=2000"

stopping = threading.Event()
node = 0


def request(url, body, headers, timeout):
    data = None if body is None else json.dumps(body).encode()
    headers = {"Content-Type": "application/json", **headers}
    with urlopen(Request(url, data, headers), timeout=timeout) as response:
        return json.loads(response.read() or "{}")


def call(path, body=None):
    """Tries one node after the other. With the idempotency key, a repeated write counts once."""
    global node
    headers = {"Queen-Accept-Late": "true", "Idempotency-Key": str(uuid.uuid4())} if body else {}
    if TOKEN:
        headers["Authorization"] = f"Bearer {TOKEN}"
    while True:
        tried = node
        try:
            return request(f"{NODES[tried]}/api/v1{path}", body, headers, timeout=4)
        except (OSError, http.client.HTTPException) as error:
            is_refusal = isinstance(error, HTTPError) and error.code < 500 and error.code != 429
            if is_refusal or stopping.is_set() and body is None:
                raise
        node = (tried + 1) % len(NODES)
        time.sleep(0.2)


def renew(lease_id, done):
    while not done.wait(LEASE_SECONDS / 3):
        if not call(f"/lease/{lease_id}/extend", {"seconds": LEASE_SECONDS})["success"]:
            return  # another worker has the job now


def run(message):
    """Returns the members of the ack."""
    partition = message["partition"]
    try:
        page = {"customer": partition.split("/")[0], "page": message["data"]}
        return {"status": "completed", "result": request(PROVIDER, page, {}, timeout=60)}
    except Exception as error:
        if not isinstance(error, HTTPError) or error.code != 429:
            return {"status": "failed", "error": repr(error)}
        # Only this customer waits, in all workers, and no failure is counted.
        pause = {"durationMs": 1000 * int(error.headers["Retry-After"]), "reason": "429"}
        call(f"/consumer-groups/workers/queues/pages/partitions/{quote(partition, safe='')}/pause-key", pause)
        return {"status": "retry"}


def work(_):
    try:
        while not stopping.is_set():
            for message in call(POP).get("messages", []):
                done = threading.Event()
                threading.Thread(target=renew, args=(message["leaseId"], done), daemon=True).start()
                outcome = run(message)
                done.set()
                names = ("transactionId", "partitionId", "leaseId", "consumerGroup")
                call("/ack", {**{name: message[name] for name in names}, **outcome})
    finally:
        stopping.set()  # a refusal, such as of the token, ends the whole worker


for number in (signal.SIGTERM, signal.SIGINT):
    signal.signal(number, lambda *_: stopping.set())
with ThreadPoolExecutor(CONCURRENCY) as threads:
    list(threads.map(work, range(CONCURRENCY)))
