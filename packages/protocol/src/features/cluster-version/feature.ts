// The cluster version: which formats every member can read (ADR 0027). It has no command, because only
// the leader raises it.

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { ProtocolFeature } from '../feature.ts';

/** The newest cluster version that this build supports. The first release is version 1. */
export const CLUSTER_VERSION_MAX = 9;

/** The oldest cluster version at which this build plans and serves. It replays older data, and raises it at once. */
export const CLUSTER_VERSION_MIN = 8;

/** Raises the version. The first effect of its entry, or the second after the genesis. */
const RAISED = storedRecord('clusterVersion', { version: field.uint });

/** The stored record of the cluster version. */
export const CLUSTER_VERSION = {
  commands: [],
  effects: [RAISED],
} as const satisfies ProtocolFeature;
