// Gives every partition a first message and has every group consume it, so that the partitions and
// cursors exist before a load begins.

import { setTimeout as delay } from 'node:timers/promises';
import { HttpConnection } from '../http/connection.ts';
import { inParallel, times } from '../runner/timing.ts';
import { nowUs, PayloadMaker } from './message.ts';
import type { LoadOptions } from './options.ts';
import { itemText, popPath } from './queues.ts';
import { RETRY_MS } from './wire.ts';

const CONNECTIONS = 4;
const PER_REQUEST = 1000;
const RETRIES_MAX = 100;
const POP_QUERY = `batch=${PER_REQUEST}&partitions=${PER_REQUEST}&wait=false&autoAck=true`;
const TINY_PAYLOAD = '{"s":0,"t":0}';

type Send = (method: string, path: string, body?: string) => Promise<string>;

/** Pushes, pops and acks message 0 of every partition. Throws if one is missing. */
export async function prefill(load: LoadOptions, queue: string): Promise<void> {
  const requests = Math.ceil(load.partitions / PER_REQUEST);
  const payloads = new PayloadMaker(load.size, load.payload);
  const isTiny = load.prefill === 'tiny';
  const received = times(load.groups, () => 0);
  const pop = async (send: Send, group: number): Promise<boolean> => {
    const body = await send('GET', popPath(load, queue, group, POP_QUERY));
    // Counting the payloads is much faster than parsing the response.
    received[group]! += body.split('"data":{"s":').length - 1;
    return body !== '';
  };
  await spread(load, requests, async (send, i) => {
    const from = i * PER_REQUEST;
    const items = times(Math.min(PER_REQUEST, load.partitions - from), (k) => {
      // The id keeps a retried push from adding a second message 0, even in a load without ids.
      const message = {
        position: from + k,
        id: `${from + k}-0`,
        payload: isTiny ? TINY_PAYLOAD : payloads.make(0, nowUs()),
      };
      return itemText(load, queue, message);
    });
    const body = await send('POST', '/api/v1/push', `{"items":[${items.join()}]}`);
    if (body.includes('"status":"error"')) throw new Error(`prefill: ${body.slice(0, 300)}`);
    // A pop is cheapest while the broker still has the messages in memory.
    if (isTiny) for (const group of received.keys()) await pop(send, group);
  });
  for (const group of received.keys()) {
    await spread(load, 2 * requests + RETRIES_MAX, async (send) => {
      if (received[group]! < load.partitions && !(await pop(send, group))) await delay(RETRY_MS);
    });
    if (received[group] !== load.partitions) {
      throw new Error(`prefill: ${received[group]} of ${load.partitions} messages came`);
    }
  }
}

/** Calls `run` for 0 to `count` - 1 on a few connections, which retry failed requests. */
async function spread(
  load: LoadOptions,
  count: number,
  run: (send: Send, i: number) => Promise<void>,
): Promise<void> {
  let next = 0;
  await inParallel(CONNECTIONS, async (position) => {
    const connection = new HttpConnection(load.urls, { position });
    const send: Send = async (...request) => {
      for (let tries = 0; tries < RETRIES_MAX; tries += 1) {
        const body = await connection.request(...request).catch(() => delay(RETRY_MS));
        if (body !== undefined) return body;
      }
      return connection.request(...request);
    };
    while (next < count) await run(send, next++);
    connection.close();
  });
}
