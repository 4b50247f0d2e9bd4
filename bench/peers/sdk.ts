// The same work through the SDK, as an application would use it: one client with default options,
// shared by all push loops and by one worker. Every message is verified.

import { setTimeout as delay } from 'node:timers/promises';
import { Queen } from '@queen-ts/client';
import { partitionName, partitionPosition } from '../load/message.ts';
import { batchMaker, ENTITIES } from './messages.ts';
import type { Peer, PeerConsumer, PeerLoad, PeerQueues } from './peer.ts';

const GROUP = 'g0';
/** The SDK manual's settings for throughput; the default is one partition at a time. */
const CONCURRENCY = 256;
const POP_BATCH = 1000;
const DRAIN_MS_MAX = 60_000;
const DRAIN_CHECK_MS = 10;
const SEQUENCE_DIGITS = 12;

interface Payload {
  /** Position in its partition. */
  readonly s: string;
  readonly x: string;
}

/** Connects to a running node; every load gets a queue of its own. */
export function connectSdk(
  node: { readonly url: string; readonly pid: number },
  partitions: number,
): Peer {
  const queen = new Queen({ url: node.url, handleSignals: false });
  let loads = 0;
  return {
    pids: [node.pid],
    end: () => queen.close(),
    queues: async (load) => {
      loads += 1;
      const queue = `load${loads}`;
      await queen.queue(queue).create();
      const count = load.shape === 'entity' ? ENTITIES : partitions;
      return queuesOf({ queen, queue, partitions: count }, load);
    },
  };
}

interface Target {
  readonly queen: Queen;
  readonly queue: string;
  readonly partitions: number;
}

function queuesOf(target: Target, load: PeerLoad): PeerQueues {
  const { batch, size } = load;
  const { queen, queue, partitions } = target;
  const filler = 'x'.repeat(size - JSON.stringify({ s: '', x: '' }).length - SEQUENCE_DIGITS);
  const item = (sequence: number): { data: Payload } => ({
    data: { s: String(sequence).padStart(SEQUENCE_DIGITS, '0'), x: filler },
  });
  let pushes = 0;
  // Partitions take turns. One client stores its pushes in call order, so no loop needs to own any.
  const pushBatch = async (): Promise<void> => {
    const partition = partitionName(pushes % partitions);
    const first = Math.floor(pushes / partitions) * batch;
    pushes += 1;
    const items =
      batch === 1 ? item(first) : Array.from({ length: batch }, (_, i) => item(first + i));
    await queen.queue<Payload>(queue).partition(partition).push(items);
  };
  const nextBatch = batchMaker(load);
  const counts = new Float64Array(partitions);
  const pushEvents = async (): Promise<void> => {
    pushes += 1;
    const calls = nextBatch().map(({ entity = 0, payload }) => {
      const s = String(counts[entity]!++).padStart(SEQUENCE_DIGITS, '0');
      const data = { ...(JSON.parse(payload) as Payload), s };
      const partition = queen.queue<Payload>(queue).partition(partitionName(entity));
      return partition.push({ data, transactionId: `${entity}-${s}` });
    });
    await Promise.all(calls);
  };
  const push = load.shape === 'entity' ? pushEvents : pushBatch;
  const close = (): Promise<void> => Promise.resolve();
  return {
    producer: () => Promise.resolve({ push, close }),
    // One worker does the work of all consumer connections.
    consumer: (position, onAcked) =>
      Promise.resolve(
        position === 0 ? startWorker(target, () => pushes * batch, onAcked) : { close },
      ),
  };
}

/**
 * A message counts when its handler runs, since the worker reports only acks that fail. `close`
 * throws unless every pushed message came once, in order, and its ack was accepted.
 */
function startWorker(
  { queen, queue, partitions }: Target,
  pushedCount: () => number,
  onAcked: (count: number) => void,
): PeerConsumer {
  const expected = new Float64Array(partitions);
  let handledCount = 0;
  let fault: string | undefined;
  const worker = queen
    .queue<Payload>(queue)
    .group(GROUP)
    .subscriptionMode('all')
    .concurrency(CONCURRENCY)
    .batch(POP_BATCH)
    .each()
    .consume(({ partition, data }) => {
      const sequence = expected[partitionPosition(partition)]!++;
      if (Number(data.s) !== sequence) fault ??= `${partition}: got ${data.s}, not ${sequence}`;
      handledCount += 1;
      onAcked(1);
    })
    .onAckError((_, error) => (fault ??= error.message));
  worker.catch((error: Error) => (fault ??= error.message));
  return {
    close: async () => {
      const deadlineMs = performance.now() + DRAIN_MS_MAX;
      while (handledCount < pushedCount() && fault === undefined) {
        if (performance.now() > deadlineMs) fault = `${pushedCount() - handledCount} never came`;
        await delay(DRAIN_CHECK_MS);
      }
      await worker.close();
      const { pending } = await queen.admin.getQueueDepth(queue, GROUP);
      if (pending > 0) fault ??= `${pending} messages are not acked`;
      if (fault !== undefined) throw new Error(`not sound: ${fault}`);
    },
  };
}
