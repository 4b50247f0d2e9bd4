// A single node for tests: the real routes, Raft core, engine and message store, in memory and on virtual
// time. It opens no file and no socket.

import { LOG_LIMITS_DEFAULT, Member } from '@queen-ts/cluster';
import type { BrokerLimits } from '@queen-ts/cluster';
import { MemoryCheckpointStore, MemoryHardStateStore } from '@queen-ts/raft/memory-stores';
import type { Logger } from 'pino';
import { createApp } from '../../app.ts';
import type { Config } from '../../config/config.ts';
import { createEdge } from '../../edge.ts';
import { createRegistry } from '../../metrics/registry.ts';
import { memberOptions } from '../../process/open-member.ts';
import type { MemberRuntime } from '../../process/open-member.ts';
import { SystemRng } from '../../system/system.ts';
import { asError } from '../host-process.ts';
import { SteppedLog } from './stepped-store.ts';
import { VirtualTime } from './virtual-time.ts';
import type { TimedNode } from './virtual-time.ts';

/** The period of timers that only replication needs. Each of them would be a step of `advance`. */
const RARELY_MS = 86_400_000;

/** A real node batches wake-ups and upkeep to save work. Here everything happens when it is due. */
const EXACT_LIMITS: Partial<BrokerLimits> = {
  watchUs: 0,
  deadlineResolutionUs: 0,
  popReplyMarginUs: 0,
  retentionIntervalUs: 1000,
  cleanupIntervalUs: 1000,
  sweepIntervalUs: 1000,
  sweepStepUs: 1000,
  upkeepStepUs: 1000,
  upkeepVisitsMax: 2 ** 30,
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

/** Starts a node whose clock reads `startMs`. */
export async function startMemoryNode(
  config: Config,
  { startMs, log }: { readonly startMs: number; readonly log: Logger },
): Promise<MemoryNode> {
  let failure: Error | undefined;
  let opened: Member | undefined;
  const onFailure = (error: unknown): void => {
    if (failure !== undefined) return;
    failure = asError(error);
    log.fatal({ err: error }, 'the test broker failed');
    opened?.local.fail(error);
  };
  const time = new VirtualTime(startMs, onFailure);
  const rng = new SystemRng();
  const store = new SteppedLog();
  const member = await openInMemory(config, store, {
    clock: time,
    scheduler: time,
    rng,
    log,
    onFailure,
  });
  opened = member;
  await member.start();
  const { broker, admin } = member;
  const ephemeral = member.ephemeral.queues;
  const parts = { broker, admin, ephemeral, clock: time, rng, config, log, crash: onFailure };
  const edge = createEdge({ ...parts, monitored: { member, seriesMax: config.metricsSeriesMax } });
  const app = createApp(edge, createRegistry(edge));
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
    async advance(durationMs) {
      if (durationMs > 0) await store.messages?.moveIfDue();
      await time.advance(durationMs, timedNode(member));
      if (failure !== undefined) throw failure;
    },
    async stop() {
      member.endPops();
      await member.stop();
    },
  };
}

function timedNode({ local }: Member): TimedNode {
  return {
    stampUs: () => local.replica.engine.nowUs,
    nextTimerUs: () => local.replica.engine.nextTimerUs(),
    nextDeadlineUs: () => local.replica.engine.nextDeadlineUs(),
    expire(untilUs) {
      // The engine rounds deadlines up to 1 ms, so by itself it would notice them one step late. Firing
      // its timers outside an entry is safe only because nothing replays this log.
      while (local.replica.engine.advanceTo(untilUs));
      // Releasing no lease changes nothing. Its planning cycle wakes long polls, and runs the retention
      // and cleanup that a real node starts from its heartbeat.
      local.release([0, 0, 0, 0]);
    },
  };
}

function openInMemory(config: Config, store: SteppedLog, runtime: MemberRuntime): Promise<Member> {
  const options = memberOptions(config, runtime);
  const hardState = new MemoryHardStateStore(1);
  const { incarnation } = hardState;
  return Member.open({
    ...options,
    incarnation,
    hardState,
    clusterVersionMax: config.clusterVersionMax,
    checkpoints: new MemoryCheckpointStore((index) => store.term(index)),
    openLog: () => store.open({ incarnation, onFailure: runtime.onFailure }),
    limits: { ...options.limits, ...EXACT_LIMITS, ...CHECKPOINT_LIMITS },
    logLimits: { ...LOG_LIMITS_DEFAULT, trailBytesMin: 0, startMoveUs: 0 },
    heartbeatMs: RARELY_MS,
    electionMs: RARELY_MS * 2,
    configured: new Map(),
    voters: [options.nodeId],
    openTransport: undefined,
  });
}
