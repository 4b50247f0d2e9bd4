// What a chaos run does to a cluster, and how it is judged afterwards.

import type { Rng } from '@queen-ts/base';
import type { NodeContents, PushRecord } from '../history/records.ts';
import type { Verdict } from '../history/verdict.ts';
import type { MemberClient } from './member-client.ts';

/** What workloads share. */
export interface WorkloadContext {
  /** A client of its own for each concurrent user. */
  readonly client: () => MemberClient;
  /** A stream of random numbers of its own for each concurrent user. */
  readonly rng: () => Rng;
  /** The shortest time that a round of a user's loop takes. Absent: loops run as fast as the cluster responds. */
  readonly roundMsMin?: number | undefined;
  /** Whether writes may be refused because a disk is full. */
  readonly mayFillDisk?: boolean;
}

/** A verdict and what it is about. */
export interface NamedVerdict extends Verdict {
  readonly checker: string;
}

/** One kind of use. Each uses queues of its own. */
export interface Workload {
  /** Creates what it needs while all members are well. */
  prepare(): Promise<void>;
  /** Uses the cluster until `signal` is aborted. */
  run(signal: AbortSignal): Promise<void>;
  /** Settles what is in doubt and consumes what is left, once all members are well again. */
  settle(): Promise<void>;
  /** Judges its own history. `contents` is what each member answers from its own state. */
  judge(
    contents: readonly NodeContents[],
  ): readonly NamedVerdict[] | Promise<readonly NamedVerdict[]>;
  /** Judges the messages of a node that was restored to a moment after {@link settle}. */
  judgeRestore?(url: string, kafkaAddress: string): Promise<NamedVerdict>;
  /** One record for each message in {@link reads}, if a backup can be compared with them. */
  readonly pushes?: readonly PushRecord[];
  /** Queues whose contents {@link judge} needs, with their partitions. */
  readonly reads: readonly { readonly queue: string; readonly partitions: readonly string[] }[];
}
