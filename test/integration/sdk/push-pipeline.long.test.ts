// Several push requests in flight: which calls may overlap, and the order of a partition under faults.

import { randomBelow, SeededRng } from '@queen-ts/base';
import { expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { testSeed } from '../../support/seeds.ts';
import { refusal, useSdk } from './fixture.ts';

const { tapped, queueName } = useSdk();
const turn = () => new Promise((resolve) => setImmediate(resolve));
const payloadsOf = ({ body }) => JSON.parse(body).items.map(({ payload }) => payload);

/** A client whose first push is held until `release` is called. */
function withHeldPush(options = {}) {
  const held = Promise.withResolvers<void>();
  const client = tapped(
    ({ body }) => (body.includes('"first"') ? held.promise : undefined),
    options,
  );
  const queue = queueName();
  const send = (payload, partition, to = queue) =>
    client.queen.queue(to).send(payload, { partition });
  return { send, release: held.resolve, bodies: () => client.sent('/push').map(payloadsOf) };
}

test('a call passes an unconfirmed one only if they have no partition name in common', async () => {
  const { send, release, bodies } = withHeldPush();
  const waiting = [send('first', 'a')];
  await eventually('it is in flight', () => bodies().length === 1);
  waiting.push(send('second', 'a'), send('in another queue', 'a', queueName()));
  await send('passes', 'b');
  release();
  await Promise.all(waiting);
  expect(bodies()).toEqual([['first'], ['passes'], ['second', 'in another queue']]);
});

test('with maxPushesInFlight: 1 no call passes another', async () => {
  const { send, release, bodies } = withHeldPush({ maxPushesInFlight: 1 });
  const calls = [send('first', 'a')];
  await eventually('it is in flight', () => bodies().length === 1);
  calls.push(send('second', 'b'));
  await turn().then(turn);
  expect(bodies()).toEqual([['first']]);
  release();
  await Promise.all(calls);
});

test('each partition keeps the order of its calls through delays, refusals and lost responses', async () => {
  const rng = new SeededRng(testSeed());
  let [inFlight, most] = [0, 0];
  const faulty = async (forward) => {
    const fault = randomBelow(rng, 4);
    for (let turns = randomBelow(rng, 20); turns > 0; turns -= 1) await turn();
    if (fault === 0) return refusal(503, 'no_leader');
    const response = await forward();
    return fault === 1 ? refusal(504, 'timeout') : response;
  };
  const { queen } = tapped(
    ({ url }, forward) => {
      if (!url.pathname.endsWith('/push')) return undefined;
      most = Math.max(most, (inFlight += 1));
      return faulty(forward).finally(() => (inFlight -= 1));
    },
    { retryAttempts: 50, retryDelayMillis: 0 },
  );
  const name = queueName();
  const queue = () => queen.queue(name);
  const expected = new Map();
  const calls = [];
  for (let n = 0; n < 600; n += 1) {
    const items = Array.from({ length: 1 + randomBelow(rng, 3) }, (_, i) => {
      const item = { partition: `p${randomBelow(rng, 100)}`, data: 3 * n + i };
      expected.set(item.partition, [...(expected.get(item.partition) ?? []), item.data]);
      return item;
    });
    calls.push(queue().push(items));
    if (randomBelow(rng, 3) === 0) await turn();
  }
  await Promise.all(calls);
  const stored = new Map();
  for (const { partition, data } of await queue().partitions(100).batch(2000).pop()) {
    stored.set(partition, [...(stored.get(partition) ?? []), data]);
  }
  expect(stored).toEqual(expected);
  expect(most).toBeGreaterThan(1);
  expect(most).toBeLessThanOrEqual(4);
});
