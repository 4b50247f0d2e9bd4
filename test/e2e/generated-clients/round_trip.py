"""Pushes, pops and acks with the client that openapi-python-client has made. The argument is the broker's URL."""

import sys

from queen_api import Client
from queen_api.api.acknowledge import ack
from queen_api.api.pop import pop_queue
from queen_api.api.push import push
from queen_api.api.queues import show_queue
from queen_api.models import DelayableItem, PushBody, SingleAckBody

client = Client(sys.argv[1], headers={"Queen-Strict": "true"}, raise_on_unexpected_status=True)

item = DelayableItem(queue="python", transaction_id="first", payload={"total": 9})
[pushed] = push.sync(client=client, body=PushBody(items=[item]))
assert pushed.status == "queued", pushed

[message] = pop_queue.sync("python", client=client).messages
assert (message.offset, message.data) == (0, {"total": 9}), message

body = SingleAckBody(message.transaction_id, str(message.partition_id), lease_id=message.lease_id)
[acked] = ack.sync(client=client, body=body)
assert acked.success, acked

totals = show_queue.sync("python", client=client).totals
assert (totals.completed, totals.pending) == (1, 0), totals
