// A push that the leader gets in parts: what the client sees of it.

import { BrokerError, PUSH_PART } from '@queen-ts/protocol';
import type { ErrorCode } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';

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
