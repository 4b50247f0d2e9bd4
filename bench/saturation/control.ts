// How the benchmark reaches the stand-ins in a broker. The core thread passes messages on between its parent and them.

import { BroadcastChannel } from 'node:worker_threads';

/** The shapes of the load tool that the stand-ins can play. */
export const LOADS = ['bulk', 'entity'] as const;
export type Load = (typeof LOADS)[number];

/** The threads that stand-ins replace in one broker. */
export interface StandIns {
  readonly load: Load;
  /** The second HTTP worker generates the load itself. */
  readonly clients?: true;
  /** The log thread stores the size of each payload in place of its bytes. */
  readonly log?: true;
  /** `empty`: segments get their rows but no payloads. `held`: the real thread, which waits for `release`. */
  readonly store?: 'empty' | 'held';
  /** The peer thread plays the other two members. Followers record the entries in a file, and a leader replays them. */
  readonly peers?: {
    readonly role: 'followers' | 'leader';
    readonly file: string;
    /** The followers confirm at most one entry in this time. */
    readonly entryMs?: number;
  };
  /** The core thread only replays or confirms the entries of this file. */
  readonly core?: string;
  /** The incarnation of each member that the peer thread plays. */
  readonly incarnation: number;
}

/** What the stand-ins do on request. Counts leave out the messages of the fill. */
export interface Calls {
  /** Creates this many partitions, each with a cursor. */
  fill(partitions: number): Promise<number>;
  /** Starts the load at this many messages a second, or as fast as possible for 0. */
  run(rate: number): number;
  /** The messages that are complete. */
  count(): number;
  /** The messages in the recorded entries up to an index. */
  countAt(index: number): number;
  /** Ends the load. */
  stop(): number;
  release(): number;
  requestCheckpoint(): Promise<number>;
  /** The duration of a checkpoint that has begun and ended since that request; 0 if there is none. */
  checkpointSeconds(): number;
}

/** The queue of the load. */
export const QUEUE = 'bulk';
export const GROUP = 'g0';
export const PUSH_MESSAGES = 100;
export const PAYLOAD_BYTES = 256;

/** The name of a partition. All have the same length. */
export function nameOf(partition: number): string {
  return `p${String(partition).padStart(8, '0')}`;
}

/** The metric that counts a node's checkpoints. */
export const CHECKPOINTS = 'queen_checkpoints_total{outcome="finished"}';

/** What the benchmark has chosen for this broker. */
export function standIns(): StandIns {
  return JSON.parse(process.env['STAND_INS']!) as StandIns;
}

/** Opens this thread's end of the channel. */
export function openChannel(): BroadcastChannel {
  return new BroadcastChannel('stand-ins');
}

/** Responds to some calls on this thread. */
export function serveCalls(calls: Partial<Calls>): void {
  const channel = openChannel();
  channel.onmessage = ({ data }) => {
    const { name, argument } = data as { readonly name?: keyof Calls; readonly argument: number };
    const call = name && calls[name];
    if (call !== undefined)
      void Promise.resolve(call(argument)).then((result) => channel.postMessage({ result }));
  };
}
