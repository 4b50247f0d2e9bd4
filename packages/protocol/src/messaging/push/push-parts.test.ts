// A push that is cut must say the same as the whole one: compared with it item by item.

import { formatUuid, idPlus } from '@queen-ts/base';
import { describe, expect, it } from 'vitest';
import { MINTED_TXN, PUSH_GROUP, PUSH_ITEM } from '../../commands/commands.ts';
import type { PushCommand } from '../../commands/commands.ts';
import type { Id128 } from '../../commands/ids.ts';
import { PUSH_STATUS } from '../../commands/outcomes.ts';
import type { PushOutcome } from '../../commands/outcomes.ts';
import { DEFAULT_TENANT, PUSH_PART } from '../../limits.ts';
import { allSteps } from '../../input/steps.ts';
import { isCutPush, joinPushOutcomesInSteps, partsOfPush } from './push-parts.ts';
import type { PushPart } from './push-parts.ts';
import { parsePush } from './request.ts';

const ID: Id128 = [1, 2, 3, 4];

interface Item {
  readonly queue: string;
  readonly partition: string;
  readonly transactionId?: string;
  readonly payload: unknown;
}

function pushOf(items: readonly Item[]): PushCommand {
  const parsed = parsePush(new TextEncoder().encode(JSON.stringify({ items })), {
    hashKey: Uint32Array.of(11, 22, 33, 44),
    mintIds: () => ID,
    producerSub: null,
    tenant: DEFAULT_TENANT,
  });
  if (parsed.kind !== 'push') throw new Error(`not a push: ${JSON.stringify(parsed)}`);
  return parsed;
}

/** What a command says of each item, by its position in the request. */
function itemsOf({ command, positions }: PushPart): Map<number, unknown> {
  const { body, groupColumns, itemColumns, order, queues, text, txnHashes } = command;
  const cut = (bytes: Uint8Array, start: number, size: number): string =>
    new TextDecoder().decode(bytes.subarray(start, start + size));
  const items = new Map<number, unknown>();
  for (let row = 0; row < groupColumns.length; row += PUSH_GROUP.WIDTH) {
    const [queue, nameStart, nameSize, start, count] = groupColumns.subarray(row);
    for (const i of order.subarray(start, start! + count!)) {
      const columns = itemColumns.subarray(i * PUSH_ITEM.WIDTH);
      const txnSize = columns[PUSH_ITEM.TXN_LENGTH]!;
      items.set(positions[i]!, {
        queue: queues[queue!],
        partition: cut(text, nameStart!, nameSize!),
        transactionId:
          txnSize === MINTED_TXN ? undefined : cut(text, columns[PUSH_ITEM.TXN_START]!, txnSize),
        payload: cut(body, columns[PUSH_ITEM.PAYLOAD_START]!, columns[PUSH_ITEM.PAYLOAD_LENGTH]!),
        first: positions[columns[PUSH_ITEM.FIRST_POSITION]!],
        hash: [...txnHashes.subarray(i * 4, i * 4 + 4)],
      });
    }
  }
  return items;
}

function whole(command: PushCommand): PushPart {
  return { command, positions: Uint32Array.from({ length: command.itemCount }, (_, i) => i) };
}

/** Mixed partitions and queues, with repeats, escapes and items without an id. */
function mixed(count: number, partitionCount: number): Item[] {
  return Array.from({ length: count }, (_, i) => ({
    queue: `queue "${i % 3}"`,
    partition: `é${i % partitionCount}`,
    ...(i % 4 !== 0 && { transactionId: `t-${i % 50}` }),
    payload: { n: i },
  }));
}

describe('a large push', () => {
  it('comes to the same items in parts within bounds @slow', () => {
    const push = pushOf(mixed(PUSH_PART.ITEMS_MAX * 2, PUSH_PART.GROUPS_MAX * 2 + 5));
    const parts = [...partsOfPush(push)];
    expect(parts.length).toBeGreaterThan(2);
    const items = new Map(parts.flatMap((part) => [...itemsOf(part)]));
    expect(items).toEqual(itemsOf(whole(push)));
    let stored = 0;
    for (const { command } of parts) {
      expect(command.itemCount).toBeLessThanOrEqual(PUSH_PART.ITEMS_MAX);
      expect(command.groupColumns.length / PUSH_GROUP.WIDTH).toBeLessThanOrEqual(
        PUSH_PART.GROUPS_MAX,
      );
      expect(formatUuid(command.idBase)).toBe(formatUuid(idPlus(ID, stored)));
      stored += command.itemCount;
    }
    expect(stored).toBe(push.itemCount);
  });

  it('is cut by the size of its payloads', () => {
    const payload = 'x'.repeat(PUSH_PART.BYTES_MAX / 4);
    const push = pushOf(
      Array.from({ length: 9 }, (_, i) => ({ queue: 'q', partition: `${i}`, payload })),
    );
    expect(isCutPush(push)).toBe(true);
    expect([...partsOfPush(push)].map(({ positions }) => [...positions])).toEqual([
      [0, 1, 2],
      [3, 4, 5],
      [6, 7, 8],
    ]);
  });

  it('stays whole in one partition', () => {
    const { ITEMS_MAX } = PUSH_PART;
    const items = mixed(ITEMS_MAX + 1, 1).map((item) => ({ ...item, queue: 'q' }));
    expect(isCutPush(pushOf(items))).toBe(false);
    const [first, second, ...more] = partsOfPush(pushOf([...items, ...mixed(1, 1)]));
    expect([first?.command.itemCount, second?.command.itemCount, more]).toEqual([
      ITEMS_MAX + 1,
      1,
      [],
    ]);
  });
});

it('the outcomes of parts come to that of the request', () => {
  const outcome = (offset: number, errors?: PushOutcome['errors']): PushOutcome => ({
    kind: 'push',
    statuses: Uint8Array.of(
      PUSH_STATUS.QUEUED,
      errors === undefined ? PUSH_STATUS.DUPLICATE : PUSH_STATUS.ERROR,
    ),
    offsets: Float64Array.of(offset, offset + 1),
    messageIds: Uint32Array.from({ length: 8 }, (_, i) => offset * 10 + i),
    errors,
  });
  const error = { code: 'too_large', message: 'no' } as const;
  const joined = allSteps(
    joinPushOutcomesInSteps(4, [
      { positions: Uint32Array.of(0, 2), outcome: outcome(5) },
      { positions: Uint32Array.of(1, 3), outcome: outcome(8, new Map([[1, error]])) },
    ]),
  );
  const { QUEUED, DUPLICATE, ERROR } = PUSH_STATUS;
  expect([...joined.statuses]).toEqual([QUEUED, QUEUED, DUPLICATE, ERROR]);
  expect([...joined.offsets]).toEqual([5, 8, 6, 9]);
  expect([...joined.messageIds].filter((_, i) => i % 4 === 0)).toEqual([50, 80, 54, 84]);
  expect(joined.errors).toEqual(new Map([[3, error]]));
});
