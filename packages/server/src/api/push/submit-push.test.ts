// A push that the leader gets in parts: what the client sees of it.

import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  BrokerError,
  DEFAULT_TENANT,
  ID_WORDS,
  parsePush,
  PUSH_ITEM,
  PUSH_PART,
  renderPushInSteps,
} from '@queen-ts/protocol';
import type { ErrorCode } from '@queen-ts/protocol';
import { Context } from 'hono';
import { expect, test } from 'vitest';
import { paced, STRETCH_US } from '../../system/paced.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import { testEdge } from '../../testing/test-edge.ts';
import { submitPush } from './submit-push.ts';

const COUNT = PUSH_PART.GROUPS_MAX + 10;
const PATH = '/api/v1/push';
const BODY = JSON.stringify({
  items: Array.from({ length: COUNT }, (_, i) => ({
    queue: 'q',
    partition: `p${i}`,
    transactionId: `t${i}`,
    payload: i,
  })),
});

interface Verdict {
  readonly index: number;
  readonly transaction_id: string;
  readonly status: string;
}

/** An edge whose broker refuses all but the first part of a push. */
function failing(code: ErrorCode) {
  const edge = engineEdge();
  const { onSubmit } = edge.broker;
  let asked = 0;
  edge.broker.onSubmit = (command, options) => {
    asked += 1;
    if (asked === 2) throw new BrokerError(code, 'text');
    return onSubmit(command, options);
  };
  return edge;
}

test('one list of verdicts in the order of the items', async () => {
  const { broker, send } = engineEdge();
  const { status, body } = await send('POST', PATH, BODY);
  const verdicts = body as readonly Verdict[];
  expect(broker.commands).toHaveLength(2);
  expect([status, verdicts.length]).toEqual([201, COUNT]);
  for (const [i, verdict] of verdicts.entries()) {
    expect(verdict).toMatchObject({ index: i, transaction_id: `t${i}`, status: 'queued' });
  }
});

test('an Idempotency-Key gives each part its own first outcome again', async () => {
  const { app } = engineEdge();
  const push = { method: 'POST', body: BODY, headers: { 'Idempotency-Key': 'k' } };
  const first = await (await app.request(PATH, push)).text();
  expect(await (await app.request(PATH, push)).text()).toBe(first);
  expect(first).not.toContain('duplicate');
});

test.each([
  ['storage_full', 'outcome_unknown'],
  ['timeout', 'timeout'],
] as const)('%s after the first part is %s, and a repeat completes it', async (code, shown) => {
  const { send } = failing(code);
  const refused = await send('POST', PATH, BODY);
  expect([refused.status, refused.body]).toMatchObject([503, { code: shown }]);
  const verdicts = (await send('POST', PATH, BODY)).body as readonly Verdict[];
  const stored = verdicts.filter(({ status }) => status === 'duplicate');
  expect(stored).toHaveLength(PUSH_PART.GROUPS_MAX);
  expect(verdicts.at(-1)).toMatchObject({ status: 'queued' });
});

test('no turn of the event loop visits all the queues, items or results of a wide push', async () => {
  const count = 12 * PUSH_PART.GROUPS_MAX;
  const { edge, broker } = testEdge();
  const items = Array.from({ length: count }, (_, i) => ({ queue: `q${i}`, payload: 1 }));
  const push = parsePush(Buffer.from(JSON.stringify({ items })), {
    hashKey: broker.hashKey,
    mintIds: (n) => edge.ids.mint(n),
    producerSub: null,
    tenant: DEFAULT_TENANT,
  });
  const visited = new Set<number>();
  let visitedMax = 0;
  const counted = (column, width = 1, first = 0) =>
    new Proxy(column, {
      get(target, key) {
        if (/^\d+$/.test(String(key))) {
          if (visited.size === 0) setImmediate(() => visited.clear());
          visited.add(first + Math.floor(Number(key) / width));
          visitedMax = Math.max(visitedMax, visited.size);
        }
        return key === 'subarray' ? target.subarray.bind(target) : target[key];
      },
    });
  let stored = 0;
  broker.onSubmit = async ({ itemCount }) => {
    await nextTurn();
    const offsets = counted(new Float64Array(itemCount).fill(7), 1, stored);
    stored += itemCount;
    const messageIds = new Uint32Array(itemCount * ID_WORDS);
    return { kind: 'push', statuses: new Uint8Array(itemCount), offsets, messageIds };
  };
  // Each step seems to use up a whole stretch.
  let nowUs = 0;
  const clock = { ...edge.clock, monotonicUs: () => (nowUs += STRETCH_US) };
  const access = {
    tenant: DEFAULT_TENANT,
    grants: ['q*'],
    narrowing: { layers: [[{ kind: 'queue', name: '*', partition: '*', ops: ['produce'] }]] },
  };
  const outcome = await submitPush(
    { ...edge, clock, access },
    {
      ...push,
      queues: counted(push.queues),
      itemColumns: counted(push.itemColumns, PUSH_ITEM.WIDTH),
    },
    { exchange: new Context(new Request('http://localhost')) },
  );
  const body = await paced(
    clock,
    renderPushInSteps(outcome, { ...push, order: counted(push.order) }),
  );
  const verdicts = JSON.parse(Buffer.from(body).toString());
  expect(verdicts.map((it) => `${it.queueName} ${it.offset}`)).toEqual(
    items.map((it) => `${it.queue} 7`),
  );
  expect(visitedMax).toBeLessThanOrEqual(count / 2);
});

test.each([
  [17, {}],
  [5, { 'Idempotency-Key': 'k' }],
])('a push to 4,097 queues has %i parts with the headers %j @slow', async (count, headers) => {
  const { app, broker, driver } = engineEdge();
  driver.checksRows = false;
  const items = Array.from({ length: 4097 }, (_, i) => ({ queue: `q${i}`, payload: i }));
  const response = await app.request(PATH, {
    method: 'POST',
    body: JSON.stringify({ items }),
    headers,
  });
  expect((await response.text()).match(/"queued"/g)).toHaveLength(4097);
  expect(broker.commands).toHaveLength(count);
});
