// Generates the items that the SDK sends in a push or a transaction.

import { formatUuid } from '@queen-ts/base';
import {
  ID,
  maybe,
  NAME,
  recordOf,
  similarItems,
  TEXT,
  uint,
  UINT,
} from '@queen-ts/base/testing/generators';
import type { Item } from '@queen-ts/client/internal';
import * as fc from 'fast-check';

/** Most requests must have none of the fields that rule out the binary forms. */
function rarely<T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> {
  return fc.oneof(
    { weight: 5, arbitrary: fc.constant(undefined) },
    { weight: 1, arbitrary: value },
  );
}

const UUID = ID.map(([a, , , d]) => formatUuid([a, 0x7000, 0x8000_0000, d]));

/** In the order of their names, as the binary form has them. */
const HEADERS = fc
  .tuple(fc.subarray(['a', 'b', 'x-y'], { minLength: 1 }), TEXT)
  .map(([names, text]) => Object.fromEntries(names.map((name, i) => [name, text.repeat(i + 1)])));

const ITEM = recordOf<Item>(
  {
    // Neighbours with the same names share a group.
    queue: fc.constantFrom('q', 'größe'),
    partition: fc.oneof(
      fc.constant('p'),
      fc.constantFrom(40, 41).map((it) => 'p'.repeat(it)),
      fc.constant('😀'),
    ),
    payload: fc.oneof(TEXT, UINT, fc.dictionary(NAME, TEXT, { maxKeys: 2 })),
    transactionId: fc.oneof(NAME, UUID),
    isIdMinted: fc.boolean(),
    traceId: rarely(UUID),
    headers: maybe(HEADERS),
    delay: rarely(uint(20).map((it) => ({ delayMs: it + 1 }))),
    expectedOffset: rarely(UINT),
    priority: rarely(fc.integer({ min: 1, max: 9 })),
  },
  (item) => ({ ...item, isIdMinted: item.isIdMinted && item.transactionId.includes('-7000-') }),
);

export const SDK_ITEMS: fc.Arbitrary<Item[]> = similarItems(ITEM, { minLength: 1, maxLength: 5 });
