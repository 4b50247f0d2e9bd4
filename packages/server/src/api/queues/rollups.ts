// Counts over many queues: the overview, and the busiest partitions (wire contract §7).

import { formatTimestampMs } from '@queen-ts/base';
import { readOverview } from '@queen-ts/engine';
import type { BusyPartition, LagRange } from '@queen-ts/engine';
import { partitionIdText } from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Call, Shown } from '../contract/index.ts';
import { readState } from '../control.ts';
import type { BusiestPartitions, Overview } from './schemas.ts';

/** Shows totals over all queues. */
export async function showOverview({ edge }: Call): Promise<Shown<typeof Overview>> {
  const { queues, partitions, namespaces, tasks, messages, lag } = await readState(
    edge,
    readOverview,
  );
  const { total, pending, processing, completed, deadLetter, pendingIsLowerBound } = messages;
  return {
    queues,
    partitions,
    namespaces,
    tasks,
    messages: { total, pending, processing, completed, failed: 0, deadLetter, pendingIsLowerBound },
    lag: { time: rangeOf(lag.time), offset: rangeOf(lag.offset) },
    timestamp: formatTimestampMs(edge.clock.wallUs()),
    statsAge: 0,
  };
}

function rangeOf({ avg, median, min, max }: LagRange): LagRange {
  return {
    avg: Math.round(avg),
    median: Math.round(median),
    min: Math.round(min),
    max: Math.round(max),
  };
}

export function busiestRow(
  row: BusyPartition,
): z.infer<typeof BusiestPartitions>['partitions'][number] {
  const { queue, partition, pending, processing, lagSeconds } = row;
  return {
    queue,
    partition,
    id: partitionIdText(row.number),
    partitionId: partitionIdText(row.number),
    pending,
    processing,
    lagSeconds: lagSeconds === undefined ? null : Math.round(lagSeconds),
  };
}
