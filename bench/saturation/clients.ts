// Stands in for the HTTP workers and their clients. It sends the load's commands to the core thread as a
// worker does, but renders no response. For the bulk load, it parses and builds only one push.

import { setTimeout as delay } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { formatUuid } from '@queen-ts/base';
import type { WriteCommand } from '@queen-ts/cluster';
import {
  DEFAULT_TENANT,
  parseAck,
  parseLeaseAcks,
  parsePop,
  parsePush,
  prebuildPush,
  PUSH_GROUP,
  unpackPop,
} from '@queen-ts/protocol';
import type { Id128, Outcome, PopCommand, PopOutcome, PushCommand } from '@queen-ts/protocol';
import { addBallast, Channel, EMPTY_REPORT, openRings, SystemRng } from '@queen-ts/server';
import type { ToCore, ToWorker, WorkerSettings } from '@queen-ts/server';
import { nowUs, PayloadMaker, randomBelow } from '../load/message.ts';
import { inParallel, times } from '../runner/timing.ts';
import {
  GROUP,
  nameOf,
  PAYLOAD_BYTES,
  PUSH_MESSAGES,
  QUEUE,
  serveCalls,
  standIns,
} from './control.ts';
import { entityAck, entityPushes } from './entities.ts';

/** Enough to fill several entries, so that the core thread never waits for a request. */
const PRODUCERS = 160;
const CONSUMERS = 16;
const POP_MESSAGES = 1000;
/** Pops must find their payloads in memory, because the log's stand-in stores none. */
const BACKLOG_MAX = 50_000;
const TIMEOUT_US = 60_000_000;
/** Full collections on this thread would take a core from the measured one. */
const BALLAST_BYTES = 2 ** 30;

addBallast(BALLAST_BYTES);
const { rings: memory } = workerData as WorkerSettings;
const rings = openRings(memory);
const core = new Channel<ToCore, ToWorker>(parentPort!, {
  receive,
  defer: setImmediate,
  rings,
  borrows: true,
});
const isEntity = standIns().load === 'entity';
const rng = new SystemRng();
const counts = { partitions: 0, pushed: 0, acked: 0 };
const pending = new Map<number, (outcome: Outcome) => void>();
let lastId = 0;
let hashKey: Uint32Array;
let bulkTemplate: PushCommand | undefined;
let isStopped = false;

// The core thread would replace a worker that dies, and the benchmark would wait for ever.
process.on('uncaughtException', (error) => {
  core.send({
    kind: 'internalError',
    work: 'stand-in',
    message: error.message,
    stack: error.stack,
  });
});
core.send({ kind: 'loaded' });
serveCalls({
  fill,
  run,
  count: () => counts.acked,
  stop: () => ((isStopped = true), counts.acked),
});

function receive(message: ToWorker): void {
  if (message.kind === 'error') throw new Error(message.error.message);
  if (message.kind === 'listen') core.send({ kind: 'listening' });
  if (message.kind === 'requestReport')
    core.send({ kind: 'report', report: EMPTY_REPORT, isRequested: true });
  if (message.kind === 'facts') ({ hashKey } = message.facts);
  if (message.kind !== 'result') return;
  pending.get(message.id)!(unpackPop(message.value) as Outcome);
  pending.delete(message.id);
}

function call(command: WriteCommand | PopCommand): Promise<Outcome> {
  const [id, timeoutUs, requestId] = [++lastId, TIMEOUT_US, undefined];
  if (command.kind === 'pop')
    core.send({ kind: 'pop', id, timeoutUs, requestId, command, wait: true }, true);
  else core.send({ kind: 'submit', id, timeoutUs, requestId, command });
  return new Promise((resolve) => pending.set(id, resolve));
}

async function fill(partitions: number): Promise<number> {
  const end = counts.partitions + partitions;
  await inParallel(4, async () => {
    while (counts.partitions < end) {
      const count = Math.min(POP_MESSAGES, end - counts.partitions);
      await push(parsed(bodyOf(times(count, () => itemOf(counts.partitions++, '0')))));
      for (let left = count; left > 0;) left -= await consume(left, left, ackLease);
    }
  });
  return counts.partitions;
}

function run(rate: number): number {
  const producers = isEntity
    ? Math.min(PRODUCERS, Math.floor(counts.partitions / PUSH_MESSAGES))
    : PRODUCERS;
  const pushes = times(producers, (i) => {
    if (!isEntity) return bulkPushes();
    const nextBody = entityPushes(i, producers, counts.partitions);
    return () => parsed(nextBody());
  });
  const startMs = performance.now();
  let sent = 0;
  void inParallel(producers, async (producer) => {
    while (!isStopped) {
      sent += PUSH_MESSAGES;
      if (rate > 0) await delay(Math.max(0, startMs + (1000 * sent) / rate - performance.now()));
      while (counts.pushed - counts.acked > BACKLOG_MAX) await delay(1);
      await push(pushes[producer]!());
      counts.pushed += PUSH_MESSAGES;
    }
  });
  void inParallel(CONSUMERS * (rate > 0 ? 1 : 3), async () => {
    while (!isStopped) {
      const count = await (isEntity
        ? consume(POP_MESSAGES, POP_MESSAGES, ackEach)
        : consume(POP_MESSAGES, POP_MESSAGES / PUSH_MESSAGES, ackLease));
      counts.acked += count;
    }
  });
  return 0;
}

/** Returns a function that gives a producer's next push. */
function bulkPushes(): () => PushCommand {
  const payloads = new PayloadMaker(PAYLOAD_BYTES);
  const items = (): string[] => times(PUSH_MESSAGES, (i) => itemOf(0, payloads.make(i, nowUs())));
  const template = (bulkTemplate ??= parsed(bodyOf(items())));
  const text = Buffer.from(template.text);
  return () => {
    text.write(
      nameOf(randomBelow(counts.partitions)),
      template.groupColumns[PUSH_GROUP.NAME_START]!,
    );
    return { ...template, text, idBase: mintIds() };
  };
}

async function push(command: PushCommand): Promise<void> {
  expect('push', await call(command));
}

/** Pops and acks, and returns the number of messages. */
async function consume(
  batch: number,
  partitions: number,
  ack: (pop: PopOutcome) => Promise<number>,
): Promise<number> {
  const query: Record<string, string> = {
    consumerGroup: GROUP,
    subscriptionMode: 'all',
    batch: String(batch),
    partitions: String(partitions),
  };
  const context = {
    mintIds,
    hashKey,
    tenant: DEFAULT_TENANT,
    defaultTimeoutMs: 0,
    defaultSubscriptionMode: 'all',
  } as const;
  const { command } = expect(
    'request',
    parsePop({ kind: 'queue', queue: QUEUE }, (name) => query[name], context),
  );
  const pop = expect('pop', await call(command));
  return pop.claims.length === 0 ? 0 : ack(pop);
}

async function ackEach(pop: PopOutcome): Promise<number> {
  const { command } = expect(
    'request',
    parseAck(entityAck(pop), { hashKey, tenant: DEFAULT_TENANT }),
  );
  const { errors } = expect('ack', await call(command));
  if (errors.some((error) => error !== 0)) throw new Error(`an ack failed: ${errors.join()}`);
  return command.itemCount;
}

async function ackLease({ leaseId }: PopOutcome): Promise<number> {
  const leases = parseLeaseAcks(Buffer.from(`{"leases":[{"leaseId":"${formatUuid(leaseId)}"}]}`));
  const outcome = await call({ kind: 'ackLeases', leases, acceptsLate: false });
  return expect('ackLeases', outcome).queues[0]!.acked;
}

function parsed(body: Uint8Array): PushCommand {
  const context = { hashKey, mintIds, producerSub: null, tenant: DEFAULT_TENANT };
  return prebuildPush(expect('push', parsePush(body, context)));
}

function bodyOf(items: readonly string[]): Uint8Array {
  return Buffer.from(`{"items":[${items.join()}]}`);
}

function itemOf(partition: number, payload: string): string {
  return `{"queue":"${QUEUE}","partition":"${nameOf(partition)}","payload":${payload}}`;
}

function mintIds(): Id128 {
  return [rng.u32(), rng.u32(), rng.u32(), 0];
}

function expect<T extends { readonly kind: string }, K extends T['kind']>(
  kind: K,
  value: T,
): Extract<T, { kind: K }> {
  if (value.kind !== kind) throw new Error(`expected ${kind}, got ${JSON.stringify(value)}`);
  return value as Extract<T, { kind: K }>;
}
