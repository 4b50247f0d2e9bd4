"""Sends each page to the provider. SIGTERM lets its jobs finish."""

import os

import httpx
from queen_ts import Context, PauseKeyError, Queen

queen = Queen()  # reads QUEEN_URL and QUEEN_TOKEN
provider = httpx.AsyncClient(base_url=f"http://127.0.0.1:{os.environ.get('API_PORT', 8080)}", timeout=60)


@queen.task("pages")
async def convert(page: str, job: Context) -> object:
    response = await provider.post("/provider", json={"customer": job.partition.split("/")[0], "page": page})
    if response.status_code == 429:  # only this customer waits, in all workers, and no failure is counted
        raise PauseKeyError.from_retry_after(response.headers.get("Retry-After"))
    return response.raise_for_status().json()


queen.work(concurrency=8)
