// Transactions over an engine.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { formatUuid, parseUuid } from '@queen-ts/base';
import { DEFAULT_TENANT, partitionIdText } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { STRETCH_US } from '../../system/paced.ts';
import { engineEdge } from '../../testing/engine-edge.ts';

const PATH = '/api/v1/transaction';

describe('a transaction', () => {
  test('acks and pushes in one step', async () => {
    const { driver, edge, send } = engineEdge();
    driver.push({ queue: 'in', id: 'a' });
    const { lease } = driver.pop({ queue: 'in' });
    const { status, body } = await send('POST', PATH, {
      operations: [
        {
          type: 'ack',
          transactionId: 'a',
          partitionId: partitionIdText(1),
          leaseId: formatUuid(lease),
        },
        { type: 'push', items: [{ queue: 'out', payload: 1, transactionId: 'b' }] },
        { type: 'push', queue: 'out', payload: 2 },
      ],
    });
    expect(status).toBe(200);
    expect(body).toMatchObject({
      success: true,
      results: [
        { index: 0, type: 'ack', success: true, transactionId: 'a', error: null, dlq: false },
        { index: 1, type: 'push', success: true, transactionId: 'b', queueName: 'out' },
        { index: 2, type: 'push', success: true, queueName: 'out' },
      ],
    });
    expect(driver.pop({ queue: 'in' }).messages).toEqual([]);
    expect(driver.pop({ queue: 'out' }).messages.map(({ data }) => data)).toEqual([1, 2]);
    expect([edge.counters.pushMessages, edge.counters.ackMessages]).toEqual([2, 1]);
  });

  test('that cannot ack pushes nothing', async () => {
    const { driver, send } = engineEdge();
    driver.push({ queue: 'in', id: 'a' });
    const { status, body } = await send('POST', PATH, {
      operations: [
        { type: 'push', queue: 'out', payload: 1 },
        {
          type: 'ack',
          transactionId: 'a',
          partitionId: partitionIdText(1),
          leaseId: formatUuid([1, 2, 3, 4]),
        },
      ],
    });
    expect(status).toBe(200);
    expect(body).toMatchObject({ success: false, reason: 'rejected_ack', results: [] });
    expect(driver.list({ search: 'out' })).toEqual([]);
  });

  test.each([
    ['not json', 400],
    ['{"operations":{}}', 400],
    ['{"operations":[{"type":"fly"}]}', 400],
    ['{"operations":[]}', 200],
  ])('that says %s is answered as rolled back with %i', async (sent, expected) => {
    const { send } = engineEdge();
    const { status, body } = await send('POST', PATH, sent);
    expect(status).toBe(expected);
    expect(body).toMatchObject({ success: false, reason: 'bad_request', results: [] });
  });
});

describe('a lease in requiredLeases', () => {
  const PUSH = { type: 'push', queue: 'out', payload: 1 };
  const ack = (partition: number) => {
    return { type: 'ack', transactionId: 'm', partitionId: partitionIdText(partition) };
  };

  /** Partition 1 has the short lease, and partition 2 the long one. */
  function leased() {
    const { driver, app } = engineEdge();
    const [short, long] = [1, 60].map((leaseSeconds) => {
      driver.push({ queue: 'in', partition: `p${leaseSeconds}`, id: 'm' });
      return formatUuid(driver.pop({ queue: 'in', leaseSeconds }).lease);
    });
    const commit = async (operations: object[], ...requiredLeases: string[]) => {
      const response = await app.request(PATH, {
        method: 'POST',
        headers: { 'queen-accept-late': 'true' },
        body: JSON.stringify({ operations, requiredLeases }),
      });
      return (await response.json()).reason ?? response.headers.get('queen-warning') ?? 'committed';
    };
    return { driver, short, long, commit };
  }

  test('fences without an ack, until it expires or is settled', async () => {
    const { driver, short, long, commit } = leased();
    expect(await commit([PUSH], short, long.toUpperCase(), '')).toBe('committed');
    driver.wait(2);
    expect(await commit([PUSH], long, short)).toBe('rejected_ack');
    expect(await commit([PUSH, { ...ack(2), leaseId: long }], short)).toBe('rejected_ack');
    expect(await commit([PUSH], 'no lease id')).toBe('rejected_ack');
    expect(await commit([ack(2)], long)).toBe('committed');
    expect(await commit([PUSH], long)).toBe('rejected_ack');
    expect(driver.pop({ queue: 'out' }).messages).toHaveLength(1);
  });

  test('fences acks that cannot infer their lease', async () => {
    const { driver, short, long, commit } = leased();
    driver.wait(2);
    driver.pop({ queue: 'in' });
    expect(await commit([ack(1), ack(2)], short, long)).toBe('rejected_ack');
  });

  test('counts only for a caller that may consume its messages', () => {
    const { driver, long } = leased();
    const command = { kind: 'transaction', acks: [], requiredLeases: [parseUuid(long)] };
    const as = (access) => driver.plan({ ...command, transactionId: driver.mintId(), access }).kind;
    const narrowed = (partition) => {
      const grant = { kind: 'queue', name: 'in', partition, group: '*', ops: ['consume'] };
      return { tenant: DEFAULT_TENANT, narrowing: { layers: [[grant]] } };
    };
    expect(as({ tenant: 'other' })).toBe('rolledBack');
    expect(as(narrowed('p1'))).toBe('refused');
    expect(as(narrowed('p60'))).toBe('transaction');
  });

  test('ends with its queue', async () => {
    const { driver, long, commit } = leased();
    driver.deleteQueue('in');
    expect(await commit([PUSH], long)).toBe('rejected_ack');
  });

  test.each(['named', 'inferred'])('allows a late ack whose lease is %s', async (how) => {
    const { driver, short, commit } = leased();
    driver.wait(2);
    const leaseId = how === 'named' ? short : undefined;
    expect(await commit([{ ...ack(1), leaseId }], short)).toBe('committed');
  });
});

test.each([1, 100, 7000])(
  'others get turns while lists of %i items are read and answered',
  async (length) => {
    const { edge, broker, send } = engineEdge();
    // Each step seems to use up a whole stretch.
    let nowUs = 0;
    edge.clock.monotonicUs = () => (nowUs += STRETCH_US);
    const items = Array.from({ length }, () => ({ queue: 'q', payload: 1 }));
    const operations = Array.from({ length: 7000 / length }, () => ({ type: 'push', items }));
    const sent = send('POST', PATH, { operations });
    const turns = [0, 0];
    while ((await Promise.race([sent, nextTurn()])) === undefined)
      turns[broker.commands.length] += 1;
    expect(Math.min(...turns)).toBeGreaterThanOrEqual(2);
    expect((await sent).body.results).toHaveLength(7000);
  },
);
