// What acks and extensions may ask for from cluster version 3 on: to be accepted after their lease has ended,
// and a delay in an ordered group. At an older version both are ignored, as older releases do.

import { readBoolean } from '@queen-ts/protocol';
import type { AckCommand } from '@queen-ts/protocol';
import { SINCE_VERSION } from '@queen-ts/protocol/internal';
import type { HotEdge } from '../../edge.ts';
import { requestHeader } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';

/** Whether a request has `Queen-Accept-Late: true`, and the cluster can honour it. */
export function acceptsLate(edge: HotEdge, exchange: Exchange): boolean {
  const value = requestHeader(exchange, 'queen-accept-late');
  return (
    value !== undefined &&
    readBoolean(value) === true &&
    edge.hasClusterVersion(SINCE_VERSION.lateAcks)
  );
}

/** A parsed ack as it is submitted: with what its request asks for and the cluster version allows. */
export function submittedAck(edge: HotEdge, exchange: Exchange, sent: AckCommand): AckCommand {
  // Older releases ignore a `result`. It is refused only if its item names a job.
  const isIgnored =
    sent.reports?.every((it) => it?.id === undefined) &&
    !edge.hasClusterVersion(SINCE_VERSION.jobs);
  const command = isIgnored ? { ...sent, reports: undefined } : sent;
  if (acceptsLate(edge, exchange)) return { ...command, acceptsLate: true };
  const isAllowed =
    command.delaysMs === undefined || edge.hasClusterVersion(SINCE_VERSION.retryDelays);
  return isAllowed ? command : { ...command, delaysMs: undefined };
}
