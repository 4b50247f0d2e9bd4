// The comparison's requests that write, read and delete records.

import { gzipSync } from 'node:zlib';
import {
  DELETE_RECORDS,
  FETCH,
  INIT_PRODUCER_ID,
  LIST_OFFSETS,
  NOW,
  PRODUCE,
  batchOf,
} from '@queen-ts/kafka/testing';
import type { BatchOptions, TestRecord } from '@queen-ts/kafka/testing';
import type { Session } from './session.ts';

const ONE = [{ key: 'k', value: '1' }];
const TWO = [...ONE, { key: 'l', value: '2' }];

const ODD_RECORDS: TestRecord[] = [
  ...[null, '', 'null', ' 1 ', '1e400', '{"a": 1}', '"text"', 'text', '\xff\x00', '1 2'].map(
    (value) => ({ key: 'value', value }),
  ),
  ...[null, '', '~0', 'Default', '\xff', 'a\nb', ' k ', 'k'.repeat(5000)].map((key) => ({ key })),
  {
    headers: [
      ['a', null],
      ['b', ''],
      ['c', '\xfe'],
    ],
  },
  {
    headers: [
      ['2', 'x'],
      ['1', 'y'],
      ['__proto__', 'z'],
    ],
  },
  {
    headers: [
      ['a', '1'],
      ['a', '2'],
      ['', 'empty name'],
      ['kafka.key', 'own'],
    ],
  },
  { timestamp: -1 },
  { timestamp: 0 },
];

function produce(name: string, records: Uint8Array | null, index = 0) {
  return { acks: -1, timeoutMs: 5000, topicData: [{ name, partitionData: [{ index, records }] }] };
}

function fetch(topic: string, fetchOffset: number, more: object = {}) {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20, ...more }];
  return { topics: [{ topic, partitions }] };
}

function listOffsets(name: string, timestamp: number, more: object = {}) {
  return { replicaId: -1, topics: [{ name, partitions: [{ timestamp, ...more }] }] };
}

export async function roundTrips(s: Session): Promise<void> {
  await s.topic('versions');
  await s.askInEveryVersion('two records', PRODUCE, () => produce('versions', batchOf(TWO)), 3);
  await s.askInEveryVersion('the last batch', FETCH, () => fetch('versions', 16));
  await s.ask('v2', PRODUCE, produce('versions', batchOf(ONE)), 2);
  await s.topic('odd');
  await s.ask('odd records', PRODUCE, produce('odd', batchOf(ODD_RECORDS)));
  await s.ask('odd records', FETCH, fetch('odd', 0));
  await s.topic('stamped', 1, { 'message.timestamp.type': 'LogAppendTime' });
  await s.ask('append time', PRODUCE, produce('stamped', batchOf(ONE)));
  await s.ask('append time', FETCH, fetch('stamped', 0));
}

export async function refusedBatches(s: Session): Promise<void> {
  await s.topic('refusing', 2, { 'max.message.bytes': '1000' });
  await s.topic('compacted', 1, { 'cleanup.policy': 'compact' });
  const send = (label: string, records: Uint8Array | null) =>
    s.ask(label, PRODUCE, produce('refusing', records));
  const edited = (edit: (batch: Buffer) => unknown) => batchOf(TWO, { edit });
  const large = [{ value: 'x'.repeat(2000) }];
  await send('wrong checksum', batchOf(ONE).fill(0, 17, 21));
  await send('no bytes', Buffer.alloc(0));
  await send('no records', batchOf([]));
  await send('cut batch', batchOf(TWO).subarray(0, -3));
  await send('two batches', Buffer.concat([batchOf(ONE), batchOf(ONE)]));
  await send(
    'magic 1',
    edited((it) => it.writeInt8(1, 16)),
  );
  await send(
    'wrong count',
    edited((it) => it.writeInt32BE(3, 57)),
  );
  await send(
    'wrong last offset',
    edited((it) => it.writeInt32BE(5, 23)),
  );
  await send(
    'base offset 7',
    edited((it) => it.writeInt32BE(7, 4)),
  );
  await send('control batch', batchOf(ONE, { attributes: 32 }));
  await send('codec 5', batchOf(ONE, { attributes: 5 }));
  await send('bad gzip', batchOf(ONE, { attributes: 1 }));
  await send('transactional batch', batchOf(ONE, { attributes: 16, producer: [1, 0, 0] }));
  await send('too large', batchOf(large));
  await s.ask('acks 2', PRODUCE, { ...produce('refusing', batchOf(ONE)), acks: 2 });
  await s.ask('unknown topic', PRODUCE, produce('absent', batchOf(ONE)));
  await s.ask('unknown partition', PRODUCE, produce('refusing', batchOf(ONE), 2));
  await s.ask('negative partition', PRODUCE, produce('refusing', batchOf(ONE), -1));
  await s.ask('null key, compacted', PRODUCE, produce('compacted', batchOf([...ONE, {}])));
  await s.ask('after refusals', LIST_OFFSETS, listOffsets('refusing', -1));
  const packed = batchOf(large, { attributes: 1, pack: gzipSync });
  await s.ask('large before compression', PRODUCE, produce('refusing', packed, 1));
  const future = batchOf([{ timestamp: NOW + 86_400_000 }]);
  await s.ask('a day ahead', PRODUCE, produce('refusing', future, 1));
}

export async function sequences(s: Session): Promise<void> {
  await s.topic('sequences', 2);
  const init = { transactionTimeoutMs: 60_000 };
  // Kafka fetches its first block of ids on demand, and reports an error until it has one.
  while ((await s.call(INIT_PRODUCER_ID, { ...init, transactionalId: null })).errorCode === 14);
  await s.askInEveryVersion('new', INIT_PRODUCER_ID, () => ({ ...init, transactionalId: null }));
  await s.ask('empty transactional id', INIT_PRODUCER_ID, { ...init, transactionalId: '' });
  const { producerId } = await s.call(INIT_PRODUCER_ID, { ...init, transactionalId: null });
  const again = { ...init, transactionalId: null, producerId, producerEpoch: 0 };
  await s.ask('with its old id', INIT_PRODUCER_ID, again);
  const send = (label: string, producer: BatchOptions['producer'] & {}, index = 0) =>
    s.ask(label, PRODUCE, produce('sequences', batchOf(TWO, { producer }), index));
  await send('first sequence', [producerId, 0, 0]);
  await send('repeat', [producerId, 0, 0]);
  await send('gap', [producerId, 0, 3]);
  await send('overlap', [producerId, 0, 1]);
  for (let n = 1; n <= 5; n += 1) await send(`batch ${n + 1}`, [producerId, 0, 2 * n]);
  await send('repeat of the fifth last', [producerId, 0, 2]);
  await send('repeat of the sixth last', [producerId, 0, 0]);
  await send('new epoch, not from 0', [producerId, 1, 12]);
  await send('new epoch', [producerId, 1, 0]);
  await send('old epoch', [producerId, 0, 12]);
  await send('negative sequence', [producerId, 1, -1]);
  await send('unknown producer', [900_000, 0, 7]);
  await send('first on a partition, not from 0', [producerId, 1, 5], 1);
}

export async function reads(s: Session): Promise<void> {
  await s.topic('read', 2);
  for (const times of [[10, 30, 20], [5], [40, 40]]) {
    const records = times.map((ms) => ({ key: `k${ms}`, timestamp: NOW + ms }));
    await s.call(PRODUCE, produce('read', batchOf(records)));
  }
  await s.ask('inside a batch', FETCH, fetch('read', 1));
  await s.ask('at the end', FETCH, fetch('read', 6));
  await s.ask('beyond the end', FETCH, fetch('read', 7));
  await s.ask('negative offset', FETCH, fetch('read', -1));
  await s.ask('empty partition', FETCH, fetch('read', 0, { partition: 1 }));
  await s.ask('unknown partition', FETCH, fetch('read', 0, { partition: 2 }));
  await s.ask('unknown topic', FETCH, { ...fetch('absent', 0), minBytes: 1, maxWaitMs: 60_000 });
  await s.ask('no topics', FETCH, {});
  await s.ask('one byte of a partition', FETCH, fetch('read', 3, { partitionMaxBytes: 1 }));
  await s.ask('no bytes of a partition', FETCH, fetch('read', 3, { partitionMaxBytes: 0 }));
  await s.ask('no bytes in all', FETCH, { ...fetch('read', 3), maxBytes: 0 });
  await s.ask('read committed', FETCH, { ...fetch('read', 4), isolationLevel: 1 });
  await s.ask('new session', FETCH, { ...fetch('read', 6), sessionEpoch: 0 });
  await s.ask('unknown session', FETCH, { ...fetch('read', 6), sessionId: 5, sessionEpoch: 1 });
  await s.ask('later leader epoch', FETCH, fetch('read', 6, { currentLeaderEpoch: 2 ** 31 - 1 }));
  await s.askInEveryVersion('end', LIST_OFFSETS, () => listOffsets('read', -1));
  const times = { start: -2, highest: -3, 'local start': -4, zero: 0, unordered: NOW + 15 };
  for (const [label, time] of Object.entries({ ...times, exact: NOW + 40, late: NOW + 41 })) {
    await s.ask(label, LIST_OFFSETS, listOffsets('read', time));
    await s.ask(`${label}, empty`, LIST_OFFSETS, listOffsets('read', time, { partitionIndex: 1 }));
  }
  await s.ask('highest, v6', LIST_OFFSETS, listOffsets('read', -3), 6);
  await s.ask('unknown topic', LIST_OFFSETS, listOffsets('absent', -1));
  const twice = [{ name: 'read', partitions: [{ timestamp: -1 }, { timestamp: -2 }] }];
  await s.ask('a partition twice', LIST_OFFSETS, { replicaId: -1, topics: twice });
}

export async function deletedRecords(s: Session): Promise<void> {
  await s.topic('trimmed');
  for (let n = 0; n < 4; n += 1) await s.call(PRODUCE, produce('trimmed', batchOf(ONE)));
  const trim = (name: string, offset: number, partitionIndex = 0) => ({
    timeoutMs: 5000,
    topics: [{ name, partitions: [{ partitionIndex, offset }] }],
  });
  await s.askInEveryVersion('some', DELETE_RECORDS, (version) => trim('trimmed', version));
  await s.ask('backwards', DELETE_RECORDS, trim('trimmed', 1));
  await s.ask('beyond the end', DELETE_RECORDS, trim('trimmed', 5));
  await s.ask('negative', DELETE_RECORDS, trim('trimmed', -2));
  await s.ask('unknown topic', DELETE_RECORDS, trim('absent', 1));
  await s.ask('unknown partition', DELETE_RECORDS, trim('trimmed', 1, 1));
  await s.ask('compacted', DELETE_RECORDS, trim('compacted', 0));
  await s.ask('before the start', FETCH, fetch('trimmed', 1));
  await s.ask('at the start', FETCH, fetch('trimmed', 2));
  await s.ask('a deleted time', LIST_OFFSETS, listOffsets('trimmed', 0));
  await s.ask('all', DELETE_RECORDS, trim('trimmed', -1));
  await s.ask('start of an emptied partition', LIST_OFFSETS, listOffsets('trimmed', -2));
  await s.ask('into an emptied partition', PRODUCE, produce('trimmed', batchOf(ONE)));
}
