// `kafkaPartitions: 0` makes a topic a plain queue again.

import { DELETE_GROUPS, ERROR } from '@queen-ts/kafka/testing';
import { expect, test } from 'vitest';
import { GroupMember } from './groups/requests.ts';
import { fetchFrom, produce } from './lane-client.ts';
import { KafkaNodes } from './nodes.ts';
import { makeTopic, popped } from './producing.ts';

test('workers keep their messages, and offsets go on when it becomes a topic again', async () => {
  await using cluster = await KafkaNodes.start();
  const setLanes = (kafkaPartitions: number) => makeTopic(cluster.first, 't', { kafkaPartitions });
  await setLanes(2);
  let client = await cluster.first.connect();
  for (const lane of [0, 1]) await produce(client, 't', [{ key: 'k', value: `${lane}` }], lane);
  await new GroupMember(client, 'g', 't').commit(1);
  await expect(setLanes(0)).rejects.toThrow('Kafka groups have commits');
  await client.request(DELETE_GROUPS, { groupsNames: ['g'] });
  await setLanes(0);
  await cluster.first.client.queue('t').send(2, { partition: 'k' });

  await cluster.first.close();
  client = await (await cluster.startNode(1)).connect();
  expect((await fetchFrom(client, 't')).errorCode).toBe(ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  await setLanes(1);
  expect(await produce(client, 't', [{ key: 'k', value: '3' }])).toBe(1);
  expect(await fetchFrom(client, 't', 1)).toMatchObject({
    logStartOffset: 1,
    records: [{ value: '3' }],
  });
  expect((await popped(cluster.first, 't')).map(({ data }) => data)).toEqual([0, 1, 2, 3]);
});
