// Loads and summarizes the stored state without a running node.

import type { Clock, Rng } from '@queen-ts/base';
import { countKafkaGroups, ENGINE_LIMITS_DEFAULT } from '@queen-ts/engine';
import type { DedupMemory, Engine } from '@queen-ts/engine';
import type { CheckpointStore } from '@queen-ts/raft';
import { clusterIdOf, loadState } from '../checkpoint/load-state.ts';
import type { StoredState } from '../checkpoint/load-state.ts';
import type { Scheduler } from '../node/scheduler.ts';
import { InFlight } from '../planning/in-flight.ts';

/** Queues that {@link contentsOf} lists by name. */
const LISTED_QUEUES_MAX = 20;

/** Dependencies of {@link loadOffline}. */
export interface OfflineParts {
  readonly checkpoints: Pick<CheckpointStore, 'load'>;
  readonly dedupMemory: DedupMemory;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly rng: Rng;
}

/** What one queue holds. */
export interface QueueContents {
  readonly tenant: string;
  readonly queue: string;
  /** Retained messages, consumed or not. */
  readonly messages: number;
  readonly bytes: number;
  readonly deadLetters: number;
}

/** What a state holds. */
export interface Contents {
  readonly clusterId: string;
  readonly clusterVersion: number;
  /** Time of the newest entry that changed anything, ISO 8601. */
  readonly lastWriteAt: string;
  readonly queues: number;
  readonly partitions: number;
  /** Each group once for each of its queues, and each Kafka group once. */
  readonly consumerGroups: number;
  readonly messages: number;
  readonly deadLetters: number;
  /** The queues with the most messages, in descending order. */
  readonly largestQueues: readonly QueueContents[];
}

/** Loads the newest checkpoint. The engine can apply entries, and the caller closes it. */
export function loadOffline(parts: OfflineParts): Promise<StoredState> {
  const { dedupMemory, rng } = parts;
  const payloads = new InFlight();
  const limits = ENGINE_LIMITS_DEFAULT;
  const engineOptions = { payloads, limits, tableSeed: rng.u32(), dedupMemory };
  return loadState({ ...parts, engineOptions });
}

/** Summarizes a state. Visits every queue. */
export function contentsOf(engine: Engine): Contents {
  const queues = [...engine.state.queues.values()].filter(({ isDeleted }) => !isDeleted);
  const sum = (count: (queue: (typeof queues)[number]) => number): number =>
    queues.reduce((total, queue) => total + count(queue), 0);
  queues.sort((a, b) => b.retainedMessages - a.retainedMessages || a.number - b.number);
  return {
    clusterId: clusterIdOf(engine),
    clusterVersion: engine.clusterVersion,
    lastWriteAt: engine.calendar.formatMs(engine.nowUs),
    queues: queues.length,
    partitions: engine.counters().partitions,
    consumerGroups: sum(({ groups }) => groups.length) + countKafkaGroups(engine.state),
    messages: sum(({ retainedMessages }) => retainedMessages),
    deadLetters: sum(({ deadLetters }) => deadLetters),
    largestQueues: queues.slice(0, LISTED_QUEUES_MAX).map((queue) => ({
      tenant: queue.tenant,
      queue: queue.name,
      messages: queue.retainedMessages,
      bytes: queue.retainedBytes,
      deadLetters: queue.deadLetters,
    })),
  };
}
