// The short names of the reasons for which a partition waits.

import type { WaitReason } from '@queen-ts/client';
import type { ReactNode } from 'react';
import { Badge } from '../../ui/values.tsx';

type Description = readonly [label: string, tone: 'good' | 'info' | 'warning' | 'bad'];

const REASONS: Readonly<Record<WaitReason, Description>> = {
  empty: ['Caught up', 'good'],
  subscription_start: ['Before its start', 'info'],
  paused: ['Pops are paused', 'warning'],
  mode_change: ['Changing mode', 'info'],
  leased: ['Leased to a worker', 'info'],
  backoff: ['Waiting to retry', 'warning'],
  children: ['Waiting for children', 'info'],
  window: ['Buffering', 'info'],
  delayed: ['Delayed', 'info'],
  receipts: ['Awaiting acks', 'info'],
  rate_limit: ['Rate limited', 'info'],
  inflight_limit: ['At its in-flight limit', 'info'],
  no_consumer: ['No consumer', 'bad'],
  ready: ['Ready', 'good'],
};

/** The label and tone of a reason. A newer node may give one that is unknown here. */
export function describeReason(reason: WaitReason): Description {
  return REASONS[reason] ?? [reason, 'info'];
}

/** A reason as a badge. */
export function ReasonBadge({ reason }: { readonly reason: WaitReason }): ReactNode {
  const [label, tone] = describeReason(reason);
  return <Badge tone={tone}>{label}</Badge>;
}
