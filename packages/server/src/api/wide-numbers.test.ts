// The queues `old` and `new`, whose numbers of every kind have the same low 32 bits.

import { describe, expect, test } from 'vitest';
import { dueWorkNode } from '../testing/due-work.ts';

const OLD_ID = '7175656e-7473-8000-8000-000000000001';

describe.each([
  ['080000000001', 2 ** 38 + 1],
  ['ffff00000001', 2 ** 42 - 2 ** 32 + 1],
])('beside partition 1, partition %s', (digits, queueNumber) => {
  const NEW_ID = OLD_ID.slice(0, -12) + digits;
  const number = Number.parseInt(digits, 16);

  async function start() {
    const node = dueWorkNode();
    const { ask, driver } = node;
    const pop = async (queue) =>
      (await ask('GET', `/pop/queue/${queue}?batch=9&consumerGroup=g&wait=false`)).messages ?? [];
    const ack = (messages, status = 'completed') =>
      ask('POST', '/ack/batch', {
        consumerGroup: 'g',
        acknowledgments: messages.map(({ transactionId, partitionId, leaseId }) => ({
          transactionId,
          partitionId,
          leaseId,
          status,
        })),
      });
    const fill = async (queue) => {
      driver.configure(queue, { kafkaPartitions: 1 });
      driver.push(['dead', 'x', 'y'].map((id) => ({ queue, id, data: queue })));
      await ack((await pop(queue)).slice(0, 1), 'dlq');
    };
    await fill('old');
    for (const { state } of [driver.engine, driver.replica]) {
      state.nextQueue = queueNumber;
      state.nextPartition = state.nextGroup = state.nextDeadLetter = number;
    }
    await fill('new');
    return { ...node, pop, ack };
  }

  test('has its own messages, ids and dead letters', async () => {
    const { ask, driver, pop, ack, expectRestorable } = await start();
    expect(driver.push({ queue: 'new', id: 'y' })).toMatchObject([{ status: 'duplicate' }]);
    const messages = [...(await pop('old')), ...(await pop('new'))];
    expect(messages.map((it) => it.partitionId)).toEqual([OLD_ID, OLD_ID, NEW_ID, NEW_ID]);
    expectRestorable();
    const acks = await ack(messages.map((it) => ({ ...it, leaseId: undefined })));
    expect(acks.map((it) => it.success)).toEqual([true, true, true, true]);
    for (const id of [NEW_ID, number])
      expect(await ask('GET', `/messages/${id}/y`)).toMatchObject({
        queue: 'new',
        status: 'completed',
      });
    const [letter] = (await ask('GET', '/dlq?queue=new')).messages;
    expect(letter.partitionId).toBe(NEW_ID);
    await ask('POST', `/dlq/${letter.id}/replay`, {});
    expect([await pop('old'), await pop('new')]).toMatchObject([[], [{ data: 'new' }]]);
  });

  test('is not reached by the id of the removed one, and keeps its stream state', async () => {
    const { ask, driver, pop, ack, pass, expectRestorable } = await start();
    const query = { name: 's', source_queue: 'new', config_hash: 'h' };
    const { query_id } = await ask('POST', '/streams/v1/queries', query);
    const state_ops = [{ key: 'k', value: 1 }];
    await ask('POST', '/streams/v1/cycle', { query_id, partition_id: NEW_ID, state_ops });
    driver.deleteQueue('old');
    driver.cycle(() => driver.engine.planHousekeeping(9));
    pass(1);
    const [message] = await pop('new');
    expect(await ack([{ ...message, partitionId: OLD_ID }])).toMatchObject([{ success: false }]);
    expectRestorable();
    const erased = await ask('DELETE', '/resources/queues/new/partitions/Default');
    expect(erased).toMatchObject({ messages: 3, deadLetters: 1, streamKeys: 1 });
  });

  test('has its own rate limit', async () => {
    const { driver, pop, ack, ask } = await start();
    const rate = { count: 1, perMs: 60_000 };
    for (const queue of ['old', 'new']) {
      await ask('PUT', `/consumer-groups/g/queues/${queue}/limits`, { rate, partitionRate: rate });
      expect(await ack(await pop(queue))).toHaveLength(1);
      expect(await pop(queue)).toEqual([]);
    }
    driver.wait(61);
    expect(await pop('new')).toHaveLength(1);
  });
});
