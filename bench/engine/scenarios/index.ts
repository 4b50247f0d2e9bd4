// The engine's scenarios by name. A new one is a function that returns its values, and a line here.

import type { Values } from '../../runner/figure.ts';
import { claimAck } from './claim-ack.ts';
import { entityPopAck } from './entity-pop-ack.ts';
import { firstContact } from './first-contact.ts';
import { finishedJobs, jobResults } from './finished-jobs.ts';
import { fullGc } from './full-gc.ts';
import { kvRows } from './kv-rows.ts';
import { dedupMemory, partitionMemory, queueMemory, retainedMemory } from './memory.ts';
import { partitionCreation } from './partition-creation.ts';
import { poolMemory } from './pool-memory.ts';
import { pushThroughput } from './push-throughput.ts';
import { reads } from './reads.ts';
import { wildcardClaim } from './wildcard-claim.ts';

interface Scenario {
  readonly run: (size: number) => Values;
  /** V8's young generation otherwise grows to 48 MiB, which would count as the engine's memory. */
  readonly semiSpaceMib?: number;
}

/** The scenarios, in the order in which they run. */
export const SCENARIOS: Record<string, Scenario> = {
  'push-deep': { run: () => pushThroughput({ partitions: 1, messagesEach: 100 }, 400_000) },
  'push-wide': { run: () => pushThroughput({ partitions: 100, messagesEach: 1 }, 250_000) },
  'claim-ack': { run: claimAck },
  'entity-pop-ack': { run: entityPopAck },
  'memory-1m': { run: () => partitionMemory(1_000_000), semiSpaceMib: 1 },
  'memory-5m': { run: () => partitionMemory(5_000_000), semiSpaceMib: 1 },
  'queue-memory': { run: queueMemory, semiSpaceMib: 1 },
  'partition-creation': { run: partitionCreation },
  'retained-batches': { run: () => retainedMemory(1, 100), semiSpaceMib: 1 },
  'retained-singles': { run: () => retainedMemory(100, 1), semiSpaceMib: 1 },
  'dedup-memory': { run: dedupMemory, semiSpaceMib: 1 },
  'first-contact': { run: firstContact },
  'wildcard-claim': { run: wildcardClaim },
  'full-gc': { run: fullGc },
  'kv-rows': { run: kvRows, semiSpaceMib: 8 },
  'finished-jobs': { run: finishedJobs, semiSpaceMib: 8 },
  'job-results': { run: jobResults, semiSpaceMib: 8 },
  'pool-memory': { run: poolMemory, semiSpaceMib: 8 },
  reads: { run: reads },
};
