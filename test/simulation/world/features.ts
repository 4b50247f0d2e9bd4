// Which optional clients a seed has. The periods differ, so consecutive seeds go through all combinations.

import type { EngineLimits } from '@queen-ts/engine';

/** A lower limit refuses every append to a topic. */
const KAFKA_COMMAND_BYTES_MIN = 4000;

/** What a run uses besides push, pop and ack. */
export interface Features {
  readonly popMode?: boolean;
  readonly timers?: boolean;
  /** Queues that read the queue of the timers. */
  readonly routes?: boolean;
  /** Links, narrowed callers and watchers. Only the profile of this name has them. */
  readonly entities?: boolean;
  /** The workload of `../mixed`. */
  readonly mixed?: boolean;
  /** Whether that workload has a pool and priorities. */
  readonly pool?: boolean;
  /** Whether its jobs have children and follow-ups. */
  readonly calls?: boolean;
  /** Whether the workload of `../flows` takes its place. Only the profile of this name has it. */
  readonly flows?: boolean;
  readonly kv?: boolean;
  readonly stream?: boolean;
  /** Pushes to several partitions at once, and acks by lease. */
  readonly entityLoad?: boolean;
  readonly topics?: boolean;
  /** Whether the topic client's own topic is compacted. */
  readonly compaction?: boolean;
  readonly kafka?: boolean;
  readonly kafkaTransactions?: boolean;
  readonly awkwardNames?: boolean;
}

/** The features of a seed. */
export function featuresOf(seed: number, { commandBytesMax }: EngineLimits): Features {
  const kafka = (seed % 7 === 0 || seed % 7 === 2) && commandBytesMax >= KAFKA_COMMAND_BYTES_MIN;
  return {
    popMode: seed % 2 === 0,
    timers: seed % 4 === 1,
    routes: seed % 16 === 5,
    mixed: seed % 13 < 5,
    pool: [0, 14, 28].includes(seed % 39),
    calls: [29, 40, 41, 53, 54, 56].includes(seed % 78),
    kv: seed % 4 === 3,
    stream: seed % 8 === 5,
    entityLoad: seed % 3 === 1,
    topics: seed % 5 === 2,
    compaction: seed % 15 === 2,
    kafka,
    kafkaTransactions: kafka,
    awkwardNames: seed % 11 < 3,
  };
}
