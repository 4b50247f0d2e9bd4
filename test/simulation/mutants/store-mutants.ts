// Planted bugs of the message store, and of its segments in a snapshot.

import { FAMILY, ROW } from '@queen-ts/base';
import type { IsLive, StoreHost } from '@queen-ts/base';
import { MemorySegments, SegmentStore } from '@queen-ts/storage/testing';
import type { Mutant } from './mutant.ts';
import { replaceMethod } from './mutant.ts';

/** Changes what the store learns from its node. */
export function mislead(changesOf: (host: StoreHost) => Partial<StoreHost>): () => void {
  return replaceMethod(SegmentStore.prototype, 'start', (start) => {
    return function (this: SegmentStore, host): void {
      start.call(this, { ...host, ...changesOf(host) });
    };
  });
}

/** Planted bugs of the message store. */
export const STORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'segment-not-synced',
    what: 'the manifest lists a segment that was not synced',
    install: () =>
      replaceMethod(MemorySegments.prototype, 'open', (open) => {
        return function (this: MemorySegments, before) {
          const files = open.call(this, before);
          const sync = (): Promise<void> => Promise.resolve();
          return { ...files, create: async (id) => ({ ...(await files.create(id)), sync }) };
        };
      }),
  },
  {
    name: 'free-before-checkpoint',
    what: 'the store frees data that the state of a checkpoint still retains',
    install: () => mislead((host) => ({ coveredIndex: () => host.committedIndex() })),
  },
  {
    name: 'rewrite-drops-records',
    what: 'a rewrite takes the segments of timers and dead letters for those of a deleted queue',
    install: () =>
      mislead((host) => ({
        judge() {
          const judge = host.judge();
          return (
            judge && {
              ...judge,
              *testFor(family) {
                const isOfRecords = family === FAMILY.TIMERS || family === FAMILY.DEAD_LETTERS;
                return isOfRecords ? undefined : yield* judge.testFor(family);
              },
            }
          );
        },
      })),
  },
  {
    name: 'snapshot-omits-last-entry',
    what: 'the segments of a snapshot end one entry before its log begins',
    install: () =>
      replaceMethod(SegmentStore.prototype, 'export', (open) => {
        return function (this: SegmentStore, options) {
          const isLive: IsLive = (rows, row) => rows.get(row, ROW.INDEX) < outgoing.movedIndex;
          const outgoing = open.call(this, { ...options, isLive });
          return outgoing;
        };
      }),
  },
];
