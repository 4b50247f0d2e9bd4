// A partition as a group sees it, and its explanation.

import { formatUuid } from '@queen-ts/base';
import type { Explanation, GroupPartition } from '@queen-ts/engine';
import { partitionIdText } from '@queen-ts/protocol';
import type { Calendar } from '@queen-ts/protocol';
import type { z } from 'zod';
import type { Shown } from '../contract/index.ts';
import { pauseBody } from '../flow-control/pause-text.ts';
import { keyDetailBody } from '../pools/keys.ts';
import { capBody } from '../pop-mode/cap.ts';
import { instant } from '../queues/queue-list.ts';
import type * as schemas from './schemas.ts';
import { sentenceOf } from './sentence.ts';

export function groupPartitionRow(
  row: GroupPartition,
  calendar: Calendar,
): Shown<typeof schemas.GroupPartition> {
  const { partition, tail, pending, inFlight, ready, reason } = row;
  return {
    partition,
    partitionId: partitionIdText(row.partitionNumber),
    cursor: row.cursor ?? null,
    tail,
    pending,
    inFlight,
    ready,
    lagSeconds: Math.round(row.lagSeconds),
    oldestPendingAt: instant(row.oldestUs, calendar),
    reason,
  };
}

export function explanationBody(
  found: Explanation,
  calendar: Calendar,
): Omit<Shown<typeof schemas.Explanation>, 'queue' | 'group'> {
  const { lease, holder, receipts, deadLetters } = found;
  const { deliveries, failed, failedToOffset, expired, lastError, lastErrorStack } = found.failures;
  return {
    mode: receipts === undefined ? 'ordered' : 'pop',
    ...groupPartitionRow(found, calendar),
    explanation: sentenceOf(found, calendar),
    until: instant(found.untilUs, calendar),
    logStart: found.logStart,
    headOffset: found.headOffset,
    isSuspect: found.isSuspect === true || undefined,
    pause: pauseBody(found.pause, calendar) ?? undefined,
    pool: found.pool && poolBody(found.pool, calendar),
    lease:
      lease === undefined
        ? null
        : {
            id: formatUuid(lease.id),
            expiresAt: calendar.formatUs(lease.expiresUs),
            fromOffset: lease.from,
            toOffset: lease.toExclusive - 1,
            expired: lease.isExpired,
          },
    holder:
      holder === undefined
        ? null
        : {
            worker: holder.worker ?? null,
            since: calendar.formatUs(holder.sinceUs),
            ageSeconds: holder.ageSeconds,
          },
    failures: {
      deliveries,
      failed,
      failedToOffset,
      deadLetterOffsets: found.deadLetterOffsets,
      skippedOffsets: found.skippedOffsets,
      expired,
      deadLetters,
      lastError: lastError ?? null,
      lastErrorStack,
    },
    retentionHold: found.retentionHold,
    cap: found.cap && capBody(found.cap),
    receipts: receipts ?? null,
  };
}

function poolBody(
  pool: NonNullable<Explanation['pool']>,
  calendar: Calendar,
): z.infer<typeof schemas.Explanation>['pool'] {
  // Only the leader knows these two.
  const { ready: _ready, waitMs: _waitMs, ...key } = keyDetailBody(pool, pool.holders, calendar);
  return { name: pool.name, ...key };
}
