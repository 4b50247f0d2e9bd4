// The limits of the profile `neighbours`. They keep the proportions of the product's defaults, so that a few thousand
// rows meet them as a real cluster does with hundreds of thousands.

import { BROKER_LIMITS_DEFAULT } from '@queen-ts/cluster';
import type { BrokerLimits } from '@queen-ts/cluster';
import { ENGINE_LIMITS_DEFAULT, PASS_LIMITS_DEFAULT } from '@queen-ts/engine';
import type { EngineLimits } from '@queen-ts/engine';
import { JOB_LIMITS, KV_LIMITS, TIMER_LIMITS_DEFAULT } from '@queen-ts/protocol';

/** A limit on a number of rows is divided by the first, one on the size of a value by the second, and a sum by both. */
const ROWS_DIVISOR = 20;
const VALUE_DIVISOR = 32;

const rows = (limit: number): number => Math.ceil(limit / ROWS_DIVISOR);
const value = (limit: number): number => Math.ceil(limit / VALUE_DIVISOR);
const sum = (limit: number): number => rows(value(limit));

/** What the edge would let one request have. */
export const REQUEST_MAX = {
  items: rows(JOB_LIMITS.perRequest),
  popBatch: rows(JOB_LIMITS.perPop),
  kvValueBytes: value(KV_LIMITS.valueBytes),
  resultBytes: value(JOB_LIMITS.resultBytes),
  payloadBytes: value(Math.min(JOB_LIMITS.heldBytes, TIMER_LIMITS_DEFAULT.payloadBytesMax)),
  /** All values of a request. */
  bytes: sum(ENGINE_LIMITS_DEFAULT.entryBytesMax) / 2,
} as const;

function scaled<T extends object>(
  limits: T,
  scales: Partial<Record<keyof T, (limit: number) => number>>,
): T {
  const entries = Object.entries<((limit: number) => number) | undefined>(scales);
  return {
    ...limits,
    ...Object.fromEntries(
      entries.map(([name, scale]) => [name, scale!(limits[name as keyof T] as number)]),
    ),
  };
}

/** Budgets of work count a fixed cost for each row, so they shrink as rows do. */
export const SCALED_ENGINE_LIMITS: EngineLimits = {
  ...scaled(ENGINE_LIMITS_DEFAULT, {
    entryBytesMax: sum,
    commandBytesMax: sum,
    outcomeBytesMax: sum,
    deadLetterBytesMax: sum,
    handoutsMax: sum,
    popBytesMax: rows,
    stepRowsMax: rows,
    timersFiredMax: rows,
  }),
  stateBytesMax: 1024 * 1024,
  passes: { ...scaled(PASS_LIMITS_DEFAULT, { visitsMax: rows }), retentionIntervalUs: 500_000 },
};

export const SCALED_BROKER_LIMITS: BrokerLimits = scaled(BROKER_LIMITS_DEFAULT, {
  cycleEntryBytesMax: sum,
  cycleBytesMax: sum,
  appendBytesMax: sum,
  pipelinedBytesMin: sum,
  laneCostBytesMax: rows,
  cycleCostBytesMax: rows,
  cycleCommandsMax: rows,
  checkpointLogBytesMin: value,
});
