// What a cluster can do, by the names that clients read. A released name goes only with its feature.

import { CLUSTER_VERSION_MIN } from './feature.ts';

/** What every cluster that serves requests can do. */
const BASE_CAPABILITIES = [
  'tenants',
  'kv',
  'locks',
  'timers',
  'streams',
  'traces',
  'switches',
  'positions',
  'headers',
  'clientIds',
  'optInOptions',
  'retryRecords',
  'deadLetterBatches',
  'readKeys',
  'memberChecks',
  'checkpointBatches',
  'kafka',
  'schedules',
  'delayedPushes',
  'earlyTimers',
  'flowControl',
  'repair',
  'clockCorrections',
  'leaseAcks',
  'lateAcks',
  'retryDelays',
  'deliveryNotes',
  'fullBatches',
  'originalIds',
  'largeRecords',
  'resultOwners',
  'batchEntries',
  'segments',
  'attachments',
  'prebuiltPushes',
  'failureOptions',
  'attempts',
  'streamClaims',
  'kafkaTransactions',
  'erasure',
  'topicCleanup',
  'lateSyncs',
  'topicRemoval',
  'partitionPauses',
  'groupRetries',
  'scheduleSkips',
  'manualRuns',
  'entryDates',
  'logHolds',
  'standby',
  'wideNumbers',
  'timerOrder',
  'erasableResults',
  'presets',
  'conditionalAppends',
  'routing',
  'clientTokens',
  'links',
  'searchCursors',
  'ephemeralHandover',
  'lastingRoutes',
  'returningLinks',
  'deletedQueues',
  'directMessages',
  'linkKeys',
  'requiredLeases',
  'resendTimes',
  'keptOffsets',
  'livePreset',
  'generations',
  'longSteps',
  'jobs',
  'kafkaConsumerProtocol',
  'originalOffsets',
  'ephemeralTransfers',
  'compactJobs',
  'idClasses',
  'sharedTerms',
  'parkedTimers',
  'assignmentEpochs',
  'missingDependencies',
  'pools',
  'sealedTexts',
  'partitionRemovals',
  'pausedKeys',
  'ephemeralTotals',
  'duplicateFires',
  'keptExpiry',
  'manualRunDates',
  'groupHolds',
  'servedWith',
  'overtakenMessages',
  'envelopes',
  'originalTimes',
  'foundJobs',
  'mergedIdsByQueue',
  'followUpDelays',
  'poolMemory',
  'deepRepairs',
  'jobArchive',
  'durableSteps',
];

/**
 * The capabilities that need a cluster version above {@link CLUSTER_VERSION_MIN}, with that version. When the
 * minimum reaches an entry, move it to the end of the list above and delete its gates.
 */
export const CAPABILITY_VERSIONS: Readonly<Record<string, number>> = {
  undos: 9,
  taskDefinitions: 9,
};

/** The lowest cluster version at which a capability may be used. */
export function versionOfCapability(name: string): number {
  return CAPABILITY_VERSIONS[name] ?? CLUSTER_VERSION_MIN;
}

/** The capabilities of a cluster at this version, oldest first. */
export function capabilitiesAt(clusterVersion: number): string[] {
  const reached = Object.entries(CAPABILITY_VERSIONS).filter(
    ([, since]) => since <= clusterVersion,
  );
  return [...BASE_CAPABILITIES, ...reached.map(([name]) => name)];
}
