// Random histories of a group in pop mode.

import * as fc from 'fast-check';
import { AWKWARD_TEXTS } from '../../support/awkward-texts.ts';
import type { GroupOptions, Status } from './naive-group.ts';

export const PARTITIONS = AWKWARD_TEXTS.slice(0, 2);

/** One step. `receipt` counts back from the newest one that any pop or renewal gave. */
export type Step =
  | { readonly kind: 'push'; readonly partition: string; readonly count: number }
  | {
      readonly kind: 'pop';
      readonly partition: string;
      readonly batch: number;
      readonly windowMs: number;
      /** The client's name for the pop; 0 without one. */
      readonly attempt: number;
    }
  | {
      readonly kind: 'settle';
      readonly items: readonly {
        readonly receipt: number;
        readonly status: Status;
        readonly delayMs: number | undefined;
      }[];
    }
  | { readonly kind: 'renew'; readonly receipt: number; readonly windowMs: number }
  | { readonly kind: 'release'; readonly claim: number }
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'seek'; readonly partition: string; readonly isToEnd: boolean }
  /** Into order by force, a pop there that may be acked, and back. */
  | {
      readonly kind: 'order';
      readonly partition: string;
      readonly batch: number;
      readonly isAcked: boolean;
    }
  | { readonly kind: 'sweep' }
  | { readonly kind: 'failOver' }
  | { readonly kind: 'checkpoint' };

/** A history with the options of its group. */
export interface History {
  readonly options: GroupOptions;
  /** `POP_MAX_ENTRIES`. */
  readonly entriesMax: number;
  /** How many plans share an entry, and its time. */
  readonly plansPerEntry: number;
  readonly steps: readonly Step[];
}

const partition = fc.constantFrom(...PARTITIONS);
const windowMs = fc.constantFrom(100, 250, 1000, 60_000);
const waits = fc.array(fc.constantFrom(0, 50, 200, 1000), { maxLength: 3 });
const receipt = fc.nat({ max: 12 });

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('push'),
      partition,
      count: fc.integer({ min: 1, max: 8 }),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant('pop'),
      partition,
      batch: fc.integer({ min: 1, max: 7 }),
      windowMs,
      attempt: fc.constantFrom(0, 0, 1, 2),
    }),
  },
  {
    weight: 7,
    arbitrary: fc.record({
      kind: fc.constant('settle'),
      items: fc.array(
        fc.record({
          receipt,
          status: fc.constantFrom<Status>('completed', 'completed', 'failed', 'retry', 'dlq'),
          delayMs: fc.option(fc.constantFrom(0, 100, 500), { nil: undefined }),
        }),
        { minLength: 1, maxLength: 5 },
      ),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('renew'), receipt, windowMs }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('release'), claim: fc.nat({ max: 3 }) }) },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('wait'),
      ms: fc.constantFrom(1, 50, 99, 100, 250, 1000),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('seek'), partition, isToEnd: fc.boolean() }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant('order'),
      partition,
      batch: fc.integer({ min: 1, max: 5 }),
      isAcked: fc.boolean(),
    }),
  },
  { weight: 2, arbitrary: fc.constant<Step>({ kind: 'sweep' }) },
  { weight: 1, arbitrary: fc.constant<Step>({ kind: 'failOver' }) },
  { weight: 1, arbitrary: fc.constant<Step>({ kind: 'checkpoint' }) },
) as fc.Arbitrary<Step>;

const options: fc.Arbitrary<GroupOptions> = fc
  .record({
    maxInFlight: fc.integer({ min: 1, max: 12 }),
    waiting: fc.option(fc.integer({ min: 0, max: 8 }), { freq: 2 }),
    maxDeliveries: fc.constantFrom(0, 1, 3),
    retryLimit: fc.integer({ min: 0, max: 3 }),
    backoffMs: waits,
    expiryBackoffMs: waits,
    lateAck: fc.constantFrom('reject' as const, 'accept' as const),
    deadLetter: fc.constantFrom('on' as const, 'off' as const),
  })
  .map(({ waiting, ...rest }) =>
    waiting === null ? rest : { ...rest, maxUnsettled: rest.maxInFlight + waiting },
  );

/** Histories of at most `stepsMax` steps. */
export function histories(stepsMax: number): fc.Arbitrary<History> {
  return fc.record({
    options,
    entriesMax: fc.constantFrom(16, 1_000_000),
    plansPerEntry: fc.constantFrom(1, 1, 3, 8),
    steps: fc.array(step, { minLength: 1, maxLength: stepsMax }),
  });
}
