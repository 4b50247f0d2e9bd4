// Walks the route list: whatever a request makes a node keep shows in its tenant's usage, and a tenant that is suspended
// or has no bytes left can add nothing but the progress of its consumers.

import { dump, Overtaken } from '@queen-ts/engine/testing';
import { describe, expect, test } from 'vitest';
import { CALLER_CONFIG, senderOf } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import { CASES, createOwnedData } from '../../testing/isolation-cases.ts';

const TENANT = { tenant: 'a' };

/** Rows that consuming adds: a tenant must be able to work off its messages. */
const PROGRESS = /^(cursor|leased|retries|hand-out|dead|requests|next)/;

/** A pause or limits, of which a queue or group has one row at most. A tenant can always hold its workers back. */
const FLOW_CONTROL = /"kind":"(queuePauseSet|groupControlSet)"/;

/** A cursor that moves, or a counter that gains a digit. */
const SLACK_BYTES = 48;

/** Each replaces the names of one kind with new ones. */
const RENAMINGS = [
  ['the same names', /^$/g],
  ['a new queue', /\b(orders|jobs|chat|totals)\b/g],
  ['a new partition', /\b(waiting|leased|p0)\b/g],
  ['a new group', /\b[gw]\b/g],
  ['a new key', /\b(k|checkout)\b/g],
];

const MORE = [
  () => [
    'POST',
    '/transaction',
    { positions: [{ queue: 'orders', partition: 'waiting', consumerGroup: 'g', offset: 0 }] },
  ],
  () => ['GET', '/ephemeral/pop?queue=chat&group=g&wait=false&timeout=0'],
  () => ['POST', '/locks', [{ op: 'acquire', name: 'k', owner: 'me', ttlSeconds: 60 }]],
];

/** Every write of the route list, under old and new names. */
function* requestsOf(ids) {
  for (const callOf of [...Object.values(CASES).flat(), ...MORE]) {
    const text = JSON.stringify(callOf(ids));
    const isRead = text.startsWith('["GET"') && !text.includes('/pop');
    if (isRead || text.startsWith('["DELETE"')) continue;
    const texts = RENAMINGS.map(([, names]) =>
      text.replaceAll(names, (name) => `${name}-${'x'.repeat(100)}`),
    );
    for (const renamed of new Set(texts))
      yield JSON.parse(renamed).map((part) => part ?? undefined);
  }
}

async function start() {
  const { edge, driver } = engineEdge(CALLER_CONFIG);
  driver.checksRows = false;
  const send = senderOf(edge);
  const ids = await createOwnedData(async (...call) =>
    JSON.parse((await send(TENANT, call)).text || '{}'),
  );
  const usage = async () =>
    JSON.parse((await send({}, ['GET', '/resources/quota?tenant=a'])).text).usage.bytes;
  return { send, ids, usage, driver, ephemeral: edge.allEphemeral.local.store };
}

function checkpointBytes({ engine }) {
  const frozen = engine.freeze();
  let bytes = 0;
  for (const piece of frozen.pieces()) bytes += piece.length;
  frozen.release();
  // These rows have one limit for the node. Counted, they would use up the quota of workers that ack only the last message.
  return bytes - engine.state.feature(Overtaken).table.usedBytes;
}

/** These bytes are in the log. A redrive frees them, which says nothing about what it adds to the checkpoint. */
function deadLetterBytes({ engine }) {
  return [...engine.state.queues.values()].reduce((sum, queue) => sum + queue.deadLetterBytes, 0);
}

test('usage grows by at least what a request adds to the checkpoint @slow', async () => {
  const { send, ids, usage, driver } = await start();
  let growing = 0;
  for (const call of requestsOf(ids)) {
    const [stored, used, dead] = [checkpointBytes(driver), await usage(), deadLetterBytes(driver)];
    await send(TENANT, call);
    const growth = checkpointBytes(driver) - stored;
    if (growth <= SLACK_BYTES) continue;
    growing += 1;
    const freed = Math.max(0, dead - deadLetterBytes(driver));
    expect
      .soft((await usage()) - used + freed, JSON.stringify(call))
      .toBeGreaterThanOrEqual(growth - SLACK_BYTES);
  }
  expect(growing).toBeGreaterThan(10);
});

describe.each([
  ['is suspended', { enabled: false }],
  ['has no bytes left', { maxBytes: 1 }],
])('a tenant that %s', (_, quota) => {
  test('adds no row and no ephemeral queue, group or message @slow', async () => {
    const { send, ids, driver, ephemeral } = await start();
    await send({}, ['POST', '/resources/quota', { tenant: 'a', ...quota }]);
    const size = () => ({
      rows: dump(driver.replica).filter(
        (row) => !PROGRESS.test(row.trim()) && !FLOW_CONTROL.test(row),
      ).length,
      ephemeral: [...ephemeral.queues.values()].reduce(
        (sum, { contents }) => sum + 1 + contents.groups.size + contents.count,
        0,
      ),
    });
    for (const call of requestsOf(ids)) {
      const before = size();
      await send(TENANT, call);
      driver.cycle(() => driver.engine.planDue());
      const grown = Object.entries(size()).filter(([kind, count]) => count > before[kind]);
      expect.soft(grown, JSON.stringify(call)).toEqual([]);
    }
  });

  test('still consumes a queue that has no group yet', async () => {
    const { send } = await start();
    await send(TENANT, ['POST', '/push', { items: [{ queue: 'fresh', payload: 1 }] }]);
    await send({}, ['POST', '/resources/quota', { tenant: 'a', ...quota }]);
    const pop = (group) =>
      send(TENANT, ['GET', `/pop/queue/fresh?consumerGroup=${group}&wait=false`]);
    expect([(await pop('first')).status, (await pop('second')).status]).toEqual([200, 403]);
  });
});
