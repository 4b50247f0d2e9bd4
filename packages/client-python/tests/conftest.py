import os
import uuid

import pytest
from support import Broker, Proxy, eventually

from queen_ts import Queen


@pytest.fixture(scope="session")
def broker(tmp_path_factory):
    with Broker(tmp_path_factory.mktemp("broker"), QUEEN_HTTP_WORKERS="2", QUEEN_MAX_BODY_BYTES="2000000") as broker:
        eventually(broker.is_ready)
        yield broker


@pytest.fixture
def queen(broker):
    with Queen(broker.url) as queen:
        yield queen


@pytest.fixture
def proxy(broker):
    with Proxy(broker) as proxy:
        yield proxy
        proxy.shutdown()


@pytest.fixture
def name():
    return f"task-{uuid.uuid4().hex}"


def pytest_terminal_summary(terminalreporter):
    """Leaves the totals and the failures where `.ci/run` collects them."""
    stats = terminalreporter.stats
    failed = stats.get("failed", []) + stats.get("error", [])
    lines = {
        "QUEEN_TEST_TOTALS": [f"{len(stats.get('passed', []))} {len(failed)} {len(stats.get('skipped', []))}\n"],
        "QUEEN_TEST_FAILURES": [f"FAIL {report.nodeid}\n" for report in failed],
    }
    for variable in lines.keys() & os.environ.keys():
        with open(os.environ[variable], "a") as file:
            file.writelines(lines[variable])
