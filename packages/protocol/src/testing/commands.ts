// Generates the commands that some code copies field by field. All others travel only through codecs that take any value.

import { encodeUtf8 } from '@queen-ts/base';
import {
  ABSENT,
  columnOf,
  fixed,
  ID,
  listOf,
  maybe,
  NAME,
  POSITIVE,
  recordOf,
  U32,
  UINT,
} from '@queen-ts/base/testing/generators';
import * as fc from 'fast-check';
import { ID_WORDS } from '../commands/commands.ts';
import type { AckCommand, PushCommand } from '../commands/commands.ts';
import type { JobReport } from '../features/jobs/convention.ts';
import { DEFAULT_TENANT } from '../limits.ts';
import { parsePush } from '../messaging/push/request.ts';

const TRUE = fc.constant(true as const);

/** Few names and ids, so that items share partitions and repeat each other. */
const ITEM = fc.record({
  queue: fc.constantFrom('q', 'größe'),
  partition: fc.constantFrom('p', '😀'),
  transactionId: maybe(fc.constantFrom('t', 'ü')),
  payload: NAME,
});

function pushOf(items: readonly object[]): fc.Arbitrary<PushCommand> {
  const { kind, itemCount, queues, body, text, itemColumns, txnHashes, groupColumns, order } =
    parsePush(encodeUtf8(JSON.stringify({ items })), {
      hashKey: Uint32Array.of(11, 22, 33, 44),
      mintIds: () => [1, 2, 3, 4],
      producerSub: null,
      tenant: DEFAULT_TENANT,
    }) as PushCommand;
  const ids = listOf(itemCount, fc.oneof(ID, fc.constant([0, 0, 0, 0])));
  return recordOf({
    ...fixed({ kind, itemCount, queues, body, text, itemColumns, txnHashes, groupColumns, order }),
    idBase: ID.map(([a, b, c, d]) => [a, b, c, d >>> 1] as const),
    producerSub: fc.option(NAME),
    clientIds: maybe(ids.map((it) => Uint32Array.from(it.flat()))),
    delays: maybe(columnOf(Float64Array, itemCount, UINT)),
    expectedOffsets: maybe(columnOf(Float64Array, itemCount, UINT)),
    priorities: maybe(columnOf(Uint8Array, itemCount, fc.nat(9))),
    // Only a transaction or a stream cycle has these.
    traceIds: ABSENT,
    links: ABSENT,
    // These are added after a push is cut.
    rest: ABSENT,
    isContinuation: ABSENT,
    sealings: ABSENT,
    prebuilt: ABSENT,
    // Only the Kafka port and the engine set these.
    lanes: ABSENT,
    madeBy: ABSENT,
    originalOffsets: ABSENT,
    originalTimesUs: ABSENT,
    isReturn: ABSENT,
  });
}

/** A push as the HTTP route has it when it decides whether to cut it. */
export const PUSH_COMMAND: fc.Arbitrary<PushCommand> = fc
  .array(ITEM, { minLength: 1, maxLength: 8, size: 'max' })
  .chain(pushOf);

const REPORT = recordOf<JobReport>({
  result: maybe(NAME),
  progress: maybe(NAME),
  resultFollows: maybe(fc.boolean()),
  id: maybe(NAME),
});

function ackOf(itemCount: number): fc.Arbitrary<AckCommand> {
  const ids = columnOf(Uint32Array, itemCount * ID_WORDS, U32);
  const wide = POSITIVE.map((it) => it + 2 ** 32);
  return recordOf({
    ...fixed({ kind: 'ack', itemCount }),
    group: NAME,
    partitions: fc.oneof(
      columnOf(Uint32Array, itemCount, U32),
      columnOf(Float64Array, itemCount, wide),
    ),
    leaseKinds: columnOf(Uint8Array, itemCount, fc.nat(3)),
    leaseIds: ids,
    txnHashes: ids,
    txnUuids: ids,
    statuses: columnOf(Uint8Array, itemCount, fc.nat(4)),
    errors: maybe(listOf(itemCount, fc.option(NAME))),
    reports: maybe(listOf(itemCount, fc.option(REPORT))),
    delaysMs: maybe(columnOf(Float64Array, itemCount, UINT)),
    acceptsLate: maybe(TRUE),
    // It never leaves the leader.
    from: ABSENT,
  });
}

export const ACK_COMMAND: fc.Arbitrary<AckCommand> = fc.integer({ min: 1, max: 4 }).chain(ackOf);
