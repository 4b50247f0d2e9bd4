// A single node for tests: the real routes, Raft core, engine and message store, in memory and on virtual
// time. It opens no file and no socket.

import { LOG_LIMITS_DEFAULT, Member } from '@queen-ts/cluster';
import type { BrokerLimits, MemberOptions } from '@queen-ts/cluster';
import type { PassLimits } from '@queen-ts/engine';
import { MemoryCheckpointStore, MemoryHardStateStore } from '@queen-ts/raft/memory-stores';
import type { Logger } from 'pino';
import { createApp } from '../../app.ts';
import type { Config } from '../../config/config.ts';
import { createEdge } from '../../edge.ts';
import type { Edge } from '../../edge.ts';
import { createRegistry } from '../../metrics/registry.ts';
import { refuseOldHold } from '../../process/data-version.ts';
import { memberOptions } from '../../process/open-member.ts';
import type { MemberRuntime } from '../../process/open-member.ts';
import { SystemRng } from '../../system/system.ts';
import { asError } from '../host-process.ts';
import { SteppedLog } from './stepped-store.ts';
import { VirtualTime } from './virtual-time.ts';
import type { TimedNode } from './virtual-time.ts';

/** The period of timers that only replication needs. Each of them would be a step of `advance`. */
export const RARELY_MS = 86_400_000;

/** A real node batches wake-ups and passes to save work. Here everything happens when it is due. */
const EXACT_LIMITS: Partial<BrokerLimits> = {
  watchUs: 0,
  deadlineResolutionUs: 0,
  popReplyMarginUs: 0,
};
const EXACT_PASSES: Partial<PassLimits> = {
  retentionIntervalUs: 1000,
  cleanupIntervalUs: 1000,
  sweepIntervalUs: 1000,
  stepUs: 1000,
  visitsMax: 2 ** 30,
  startsCycles: false,
};

/** Nothing starts from the checkpoints. They let the log and the message store free their memory. */
const CHECKPOINT_LIMITS: Partial<BrokerLimits> = {
  checkpointLogBytesMin: 1024 * 1024,
  checkpointRestFactor: 0,
  checkpointStopBytesMin: Infinity,
};

/** A node in memory. */
export interface MemoryNode {
  readonly time: VirtualTime;
  /** Serves a request as the HTTP server would, and rejects as `fetch` does when its signal aborts. */
  readonly respond: (request: Request) => Promise<Response>;
  /**
   * Lets time pass, and resolves when its consequences are applied. One call at a time.
   * Rejects with the cause if the node has failed.
   */
  readonly advance: (durationMs: number) => Promise<void>;
  /** Ends long polls and stops the node. */
  readonly stop: () => Promise<void>;
}

/** Where a node's clock starts, and where it logs. */
export interface MemorySetup {
  readonly startMs: number;
  readonly log: Logger;
}

/** Starts a cluster of one. */
export async function startMemoryNode(config: Config, setup: MemorySetup): Promise<MemoryNode> {
  const host = new MemoryHost(setup);
  const member = await host.open(config);
  await member.start();
  const edge = host.edgeOf(config, member);
  return host.nodeOf(createApp(edge, createRegistry(edge)));
}

/** Runs members on one virtual clock. */
export class MemoryHost {
  readonly time: VirtualTime;
  readonly #runtime: MemberRuntime;
  readonly #members: Member[] = [];
  readonly #stores: SteppedLog[] = [];
  #failure: Error | undefined;

  constructor({ startMs, log }: MemorySetup) {
    const onFailure = (error: unknown): void => {
      if (this.#failure !== undefined) return;
      this.#failure = asError(error);
      log.fatal({ err: error }, 'the test broker failed');
      for (const { local } of this.#members) local.fail(error);
    };
    const time = new VirtualTime(startMs, onFailure);
    this.time = time;
    this.#runtime = { clock: time, scheduler: time, rng: new SystemRng(), log, onFailure };
  }

  /** Opens a member, which is alone unless `overrides` name others. The first one must be the leader. */
  async open(config: Config, overrides: Partial<MemberOptions> = {}): Promise<Member> {
    await refuseOldHold(config.clusterVersionMax);
    const options = memberOptions(config, this.#runtime);
    const { engineLimits } = options;
    const store = new SteppedLog();
    const hardState = new MemoryHardStateStore(1);
    const { incarnation } = hardState;
    const member = await Member.open({
      ...options,
      incarnation,
      hardState,
      clusterVersionMax: config.clusterVersionMax,
      checkpoints: new MemoryCheckpointStore((index) => store.term(index)),
      openLog: () => store.open({ incarnation, onFailure: this.#runtime.onFailure }),
      engineLimits: { ...engineLimits, passes: { ...engineLimits.passes!, ...EXACT_PASSES } },
      limits: { ...options.limits, ...EXACT_LIMITS, ...CHECKPOINT_LIMITS },
      logLimits: { ...LOG_LIMITS_DEFAULT, trailBytesMin: 0, startMoveUs: 0 },
      heartbeatMs: RARELY_MS,
      electionMs: RARELY_MS * 2,
      configured: new Map(),
      voters: [options.nodeId],
      openTransport: undefined,
      ...overrides,
    });
    this.#members.push(member);
    this.#stores.push(store);
    return member;
  }

  /** Builds the edge of a member that has started. */
  edgeOf(config: Config, member: Member): Edge {
    const { clock, rng, log, onFailure: crash } = this.#runtime;
    const { broker, admin } = member;
    const parts = { broker, admin, ephemeral: member.ephemeral.queues, clock, rng, config, log };
    const monitored = { member, seriesMax: config.metricsSeriesMax };
    return createEdge({ ...parts, crash, monitored });
  }

  /** The members as one node, whose requests go to `app`. */
  nodeOf(app: ReturnType<typeof createApp>): MemoryNode {
    const { time } = this;
    return {
      time,
      async respond(request) {
        request.signal.throwIfAborted();
        time.noteActivity();
        const response = await app.fetch(request);
        time.noteActivity();
        request.signal.throwIfAborted();
        return response;
      },
      advance: (durationMs) => this.advance(durationMs),
      stop: async () => {
        for (const member of this.#members.toReversed()) {
          member.endWaits();
          await member.stop();
        }
      },
    };
  }

  /** See {@link MemoryNode.advance}. */
  async advance(durationMs: number): Promise<void> {
    if (durationMs > 0) for (const store of this.#stores) await store.messages?.moveIfDue();
    await this.time.advance(durationMs, timedNode(this.#members));
    if (this.#failure !== undefined) throw this.#failure;
  }
}

function timedNode(members: readonly Member[]): TimedNode {
  const { local } = members[0]!;
  return {
    stampUs: () => local.replica.engine.nowUs,
    nextTimerUs: () => local.replica.engine.nextTimerUs(),
    nextDeadlineUs: () => local.replica.engine.nextDeadlineUs(),
    expire(untilUs) {
      // The engine rounds deadlines up to 1 ms, so by itself it would notice them one step late. Firing
      // its timers outside an entry is safe only because all members are idle, and nothing replays this log.
      for (const member of members) while (member.local.replica.engine.advanceTo(untilUs));
      // Releasing no lease changes nothing. Its planning cycle wakes long polls, and runs the retention
      // and cleanup that a real node starts from a timer.
      local.release([0, 0, 0, 0]);
    },
  };
}
