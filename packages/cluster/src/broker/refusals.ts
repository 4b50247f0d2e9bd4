// The errors that the broker itself raises, each worded in one place.

import { BrokerError } from '@queen-ts/protocol';
import type { Command } from '@queen-ts/protocol';

/** The pop's client is gone, so this error is never sent. */
export function clientLeft(): BrokerError {
  return new BrokerError('timeout', 'the client disconnected before the pop completed');
}

/** The node failed and is about to exit. */
export function nodeFailed(cause: unknown): BrokerError {
  return new BrokerError('no_leader', 'this node has stopped after a failure', { cause });
}

/** The state is being rebuilt after a lost leadership. */
export function rebuilding(): BrokerError {
  return new BrokerError('retry', 'this node is rebuilding its state after a leader change');
}

/** The node is shutting down on request. */
export function nodeStopping(): BrokerError {
  return new BrokerError('shutting_down', 'this node is stopping; nothing was changed');
}

/** This node is a mirror of another cluster. */
export function onStandby(): BrokerError {
  const message =
    'this cluster is a standby, and serves only reads until it is promoted; nothing was changed';
  return new BrokerError('standby', message);
}

/** A standby's data is at a cluster version that this release only replays. */
export function notRaised(version: number): BrokerError {
  return new BrokerError(
    'standby',
    `this standby's data is at cluster version ${version}, which this release does not serve: upgrade its source, or promote it. It copies no upgrade while the source is fenced`,
  );
}

/** The cluster is fenced. */
export function fenced(): BrokerError {
  const message =
    'this cluster is fenced for a switch to its standby, and serves only reads; nothing was changed';
  return new BrokerError('standby', message);
}

/** The command queue is full for one priority. */
export function queueFull(): BrokerError {
  const message = 'the request queue of this node is full; nothing was changed, try again later';
  return new BrokerError('overloaded', message);
}

/** The limit of concurrent multi-step commands is reached. */
export function tooManyLongCommands(max: number): BrokerError {
  const message = `too many seeks and deletions are in progress (at most ${max} for all callers); nothing was changed, try again later`;
  return new BrokerError('overloaded', message);
}

/** The limit of parked pops is reached. */
export function tooManyLongPolls(parkedPopsMax: number): BrokerError {
  const message = `too many pops are waiting on this node (at most ${parkedPopsMax} for all callers); try again later`;
  return new BrokerError('overloaded', message);
}

/** The deadline passed while the request still waited to be planned. */
export function notPlanned(isLeaderKnown: boolean): BrokerError {
  if (isLeaderKnown) {
    return new BrokerError('timeout', 'the request deadline elapsed; nothing was changed');
  }
  return new BrokerError('no_leader', 'no leader was elected before the request deadline');
}

/** This node is no longer a member. */
export function nodeRemoved(): BrokerError {
  return new BrokerError(
    'no_leader',
    'this node was removed from its cluster: use another member; nothing was stored',
  );
}

/** The entry was proposed but is not known to be durable. A retry is safe only with the same id. */
export function inDoubt(request: { readonly command: Command }): BrokerError {
  return inDoubtOf(request.command.kind);
}

/**
 * {@link inDoubt} for a command of this kind, wherever it was planned. Pushes and pops get
 * `timeout`, because clients expect `outcome_unknown` only for settlements.
 */
export function inDoubtOf(kind: Command['kind']): BrokerError {
  const code = kind === 'push' || kind === 'pop' ? 'timeout' : 'outcome_unknown';
  return new BrokerError(
    code,
    'the outcome is unknown: the write was not committed before the deadline',
  );
}

/** The limit of concurrent reads is reached. */
export function tooManyReads(): BrokerError {
  return new BrokerError('overloaded', 'too many concurrent reads on this node; try again later');
}

/** The limit of partitions watched by waiting fetches is reached. */
export function tooManyWaits(): BrokerError {
  return new BrokerError('overloaded', 'too many waiting fetches on this node; try again later');
}

/** The deadline passed while a read ran or waited for its confirmation. */
export function readLate(): BrokerError {
  return new BrokerError('timeout', 'the request deadline elapsed before the read was complete');
}

/** The state was replaced, or the leader changed, during the read. */
export function readLost(): BrokerError {
  return new BrokerError('retry', 'the leader changed while the state was read');
}

/** A linearizable read reached a node that is not the leader. */
export function notLeader(): BrokerError {
  return new BrokerError('no_leader', 'this node is not the leader, so it cannot confirm the read');
}

/** A voter's disk is nearly full. */
export function storageFull(): BrokerError {
  const message =
    'the disk is nearly full: delete queues, give them retention rules, or make it larger';
  return new BrokerError('storage_full', `nothing was stored, ${message}`);
}

/** This node is not the leader; the caller retries at the leader. */
export function notLeading(): BrokerError {
  return new BrokerError('no_leader', 'this node is not the leader; nothing was changed');
}

/** A membership change or leadership transfer may or may not take effect. */
export function outcomeUnknown(why: string): BrokerError {
  return new BrokerError('outcome_unknown', `the outcome is unknown: ${why}`);
}

/** The claimed payloads could be read neither here nor at the leader; the claim was released. */
export function payloadsMissing(cause: unknown): BrokerError {
  const message = 'lost the leader while fetching payloads; the lease was released';
  return new BrokerError('retry', message, { cause });
}

/** A read would miss a write that this follower has acknowledged. */
export function behindOwnWrites(): BrokerError {
  const message =
    'this node has not yet applied a write that it acknowledged; retry, or use another node';
  return new BrokerError('retry', message);
}

/** A read needs entries that this node's disk does not store. */
export function diskStalled(): BrokerError {
  return new BrokerError('retry', "this node's disk has stalled; use another node");
}

/** The request met a bug. The code is final, so no member sends the request to a leader again. */
export function internalError(): BrokerError {
  return new BrokerError('internal', 'internal error');
}

/** Several requests of this kind and caller have each cost a rebuild of the leader's state. */
export function similarRequestsFailed(retryAfterSeconds: number): BrokerError {
  const message = `similar requests caused internal errors, so they are refused for ${retryAfterSeconds} s; nothing was changed. Run \`queen-ts doctor\``;
  return new BrokerError('overloaded', message, { retryAfterSeconds });
}

/** A read needs a part of a segment that is damaged on this node. */
export class RepairPending extends BrokerError {
  constructor() {
    super(
      'retry',
      'this node is repairing a damaged file with the help of other members; try again',
    );
  }
}

/** A continuous backup of a cluster that has handed over would claim moments whose writes went to its successor. */
export function backupHandedOver(): BrokerError {
  const message =
    'this cluster has handed over to its standby: back up the cluster that takes writes';
  return new BrokerError('standby', message);
}
