// Planted bugs of the features that the mixed workload uses.

import { Engine, Jobs } from '@queen-ts/engine';
import {
  Skips,
  Copies,
  GroupState,
  History,
  JobArchive,
  JobTracker,
  Reserve,
  Submitter,
} from '@queen-ts/engine/testing';
import type { Command, HistoryWrite } from '@queen-ts/protocol';
import type { Mutant } from './mutant.ts';
import { replaceGetter, replaceMethod } from './mutant.ts';

/** A bug that loses a part of some commands on their way to the planner. */
function changing(change: (command: Command, engine: Engine) => Command): () => () => void {
  return () =>
    replaceMethod(Engine.prototype, 'plan', (plan) => {
      return function (this: Engine, command, request) {
        return plan.call(this, change(command, this), request);
      };
    });
}

/** The same for the writes of histories. */
function changingWrites(
  change: (write: HistoryWrite, history: { length: number }) => HistoryWrite,
): () => () => void {
  return changing((it, { state }) => {
    if (it.kind !== 'jobHistories') return it;
    const historyOf = (id: string) => state.feature(Jobs).find(it.access!.tenant, id)?.history;
    const writes = it.writes.map((write) => change(write, historyOf(write.id) ?? { length: 0 }));
    return { ...it, writes };
  });
}

/** All of them. */
export const MIXED_MUTANTS: readonly Mutant[] = [
  {
    name: 'condition-ignored',
    what: 'an append is stored whatever its expectedOffset',
    install: changing((it) =>
      it.kind === 'push' && it.expectedOffsets
        ? { ...it, expectedOffsets: it.expectedOffsets.map(() => -1) }
        : it,
    ),
  },
  {
    name: 'narrowing-lost',
    what: "a narrowed caller's timers and pops are checked only against its queues",
    install: changing((it) =>
      it.access && (it.kind === 'timers' || it.kind === 'pop')
        ? { ...it, access: { ...it.access, narrowing: undefined } }
        : it,
    ),
  },
  {
    name: 'job-result-lost',
    what: 'an ack completes its job without the result',
    install: changing((it) => (it.kind === 'ack' ? { ...it, reports: undefined } : it)),
  },
  {
    name: 'job-archive-unread',
    what: 'a job that has moved to disk is unknown',
    install: () => replaceMethod(JobArchive.prototype, 'withId', () => () => undefined),
  },
  {
    name: 'job-key-unconfined',
    what: "a subject's key answers the submits of other callers to any partition",
    install: () => replaceMethod(Submitter.prototype, 'flagIn', () => () => 0),
  },
  {
    name: 'no-reserve',
    what: 'a full state budget refuses small queues and namespaces too',
    profile: 'neighbours',
    install: () => replaceMethod(Reserve.prototype, 'take', () => () => false),
  },
  {
    name: 'job-outlives-message',
    what: 'a job stays open when its message is removed',
    install: () =>
      replaceMethod(
        JobTracker.prototype,
        'moved',
        (moved) =>
          function (row, group, ranges) {
            if (group !== undefined) moved.call(this, row, group, ranges);
          },
      ),
  },
  {
    name: 'cancelled-job-counted',
    what: 'a cancelled job behind the head counts as pending',
    install: () =>
      replaceMethod(
        Skips.prototype,
        'count',
        (count) =>
          function (this: Skips, at, from, toExclusive) {
            // The totals alone count up to the tail.
            return toExclusive === undefined
              ? this.countForeign(at, from)
              : count.call(this, at, from, toExclusive);
          },
      ),
  },
  {
    name: 'job-ignores-dependencies',
    what: 'a job starts without waiting for its dependencies',
    install: changing((it) =>
      it.kind === 'jobs'
        ? { ...it, items: it.items.map((item) => ({ ...item, dependsOn: [] })) }
        : it,
    ),
  },
  {
    name: 'parent-not-held',
    what: 'a suspension ends its lease, but the next claim takes the waiting job',
    profile: 'flows',
    install: () => replaceMethod(Skips.prototype, 'nextHeld', () => () => Infinity),
  },
  {
    name: 'history-write-repeated',
    what: 'a write is stored although its worker has not seen the entries before it',
    profile: 'flows',
    install: changingWrites((write, { length }) => ({ ...write, from: length })),
  },
  {
    name: 'suspension-without-time',
    what: 'a job that is suspended again forgets when to wake',
    profile: 'flows',
    install: changingWrites((write) => ({ ...write, dueMs: undefined })),
  },
  {
    name: 'history-epoch-ignored',
    what: 'a write is stored although its worker has read the history of another site',
    profile: 'flows',
    install: changingWrites((write) => ({ ...write, epoch: undefined })),
  },
  {
    name: 'job-id-shared-by-tasks',
    what: "a job with the id of another task's job counts as a repeat",
    profile: 'flows',
    install: () => replaceMethod(Submitter.prototype, 'repeats', () => () => true),
  },
  {
    name: 'task-order-ignored',
    what: 'the jobs of an ordered task run side by side while its group is in pop mode',
    profile: 'flows',
    install: () =>
      replaceGetter(GroupState.prototype, 'keepsOrder', () => {
        return function () {
          return !this.isPopMode;
        };
      }),
  },
  {
    name: 'child-key-shared',
    what: 'the children of one call have one idempotency key',
    profile: 'flows',
    install: changing((it) => {
      if (it.kind !== 'jobs' || it.calls === undefined) return it;
      const entries = it.calls.entries.map((entry) => ({ ...entry, idempotencyKey: it.calls.id }));
      return { ...it, calls: { ...it.calls, entries } };
    }),
  },
  {
    name: 'undo-not-counted',
    what: 'the start of a step with an undo is only stored',
    profile: 'flows',
    install: changingWrites((write) => ({
      ...write,
      entries: write.entries.map((it) => ({ ...it, hasUndo: undefined })),
    })),
  },
  {
    name: 'event-id-ignored',
    what: 'an event counts as often as it is sent',
    profile: 'flows',
    install: changing((it) => (it.kind === 'jobEvent' ? { ...it, eventId: undefined } : it)),
  },
  {
    name: 'call-loses-children',
    what: 'a call is stored without the children that it names',
    install: changing((it) => (it.kind === 'jobs' && it.calls ? { ...it, items: [] } : it)),
  },
  {
    name: 'history-skips-block',
    what: 'a route leaves out the first block of each stretch of history',
    install: () =>
      replaceMethod(History.prototype, 'rankAt', (rankAt) => {
        return function (this: History, position) {
          return Math.max(1, rankAt.call(this, position));
        };
      }),
  },
  {
    name: 'copy-misplaces-original',
    what: "a filtered group's copies all name the first offset of their batch as their original",
    install: () =>
      replaceMethod(Copies.prototype, 'toPush', (toPush) => {
        return function (this: Copies, queue, hashKey) {
          const push = toPush.call(this, queue, hashKey);
          return { ...push, originalOffsets: push.originalOffsets?.map((_, __, all) => all[0]!) };
        };
      }),
  },
];
