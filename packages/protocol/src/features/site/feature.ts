// The part that a cluster plays beside its standby: the fence that stops it, and the promotion that founded it (ADR 0097).

import { BrokerError } from '../../errors.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** Raises or lifts the fence. */
export interface SetFenceCommand {
  readonly kind: 'setFence';
  readonly isFenced: boolean;
  /** The ids of the mirrors to hand the cluster over to. After that, only a forced command lifts the fence. */
  readonly successors: readonly string[];
  readonly isForced: boolean;
}

/** The refusal of a reader that would wait for ever. */
export function handedOver(): BrokerError {
  return new BrokerError('standby', 'this cluster has handed over to its standby: read from there');
}

const SET_FENCE_OUTCOME = storedRecord('setFence', {});

const SET_FENCE: FeatureCommandTraits<SetFenceCommand, RecordOf<typeof SET_FENCE_OUTCOME>> = {
  kind: 'setFence',
  outcome: SET_FENCE_OUTCOME,
  // It must get through however many writes are waiting.
  priority: 'settle',
  growsDisk: false,
};

/** `index` is the last entry that mirrors get. */
const FENCE = field.struct({ index: field.uint, successors: field.list(field.text) });

const PROMOTION = field.struct({
  sourceId: field.id,
  /** The last entry of the source's history. */
  forkIndex: field.uint,
  forkTerm: field.uint,
  /** The entry that has the promotion, and its date. */
  entryIndex: field.uint,
  dateUs: field.uint,
  /** The cluster has every write that the source acknowledged before this date. */
  copiedUntilUs: field.uint,
  /** Whether the source had handed over, so that nothing was lost. */
  wasFenced: field.boolean,
});

const ANCESTOR = field.struct({
  clusterId: field.id,
  /** Its Kafka leader epoch. */
  epoch: field.uint,
  /** The last entry that the next generation has from it. */
  lastIndex: field.uint,
  /** Whether it may have stored messages after that entry. */
  isCut: field.boolean,
});

export const SITE = {
  commands: [SET_FENCE],
  effects: [
    storedRecord(
      'siteSet',
      {
        /** The number of promotions in the cluster's history. */
        generation: field.uint,
        fence: field.optional(FENCE),
        promotion: field.optional(PROMOTION),
      },
      { ancestors: field.list(ANCESTOR) },
    ),
    storedRecord('clusterRefounded', { clusterId: field.id, isHistoryLost: field.boolean }),
  ],
} as const satisfies ProtocolFeature;
