// The entry point of a Kafka thread, which decodes produced batches and renders fetched ones (ADR 0064).

import { UuidMinter } from '@queen-ts/base';
import { decodeTask, Decoding, renderTask } from '@queen-ts/kafka/tasks';
import type { DecodeResult, DecodeTask, RenderTask } from '@queen-ts/kafka/tasks';
import { NO_OPENER, prebuildPush } from '@queen-ts/protocol';
import { parentPort, workerData } from 'node:worker_threads';
import type { MessagePort } from 'node:worker_threads';
import { paced } from '../system/paced.ts';
import { bufferCollector } from '../system/dead-buffers.ts';
import { SYSTEM_CLOCK, SystemRng } from '../system/system.ts';
import { KeyRing } from '../security/encryption/key-ring.ts';
import { tenantCipher } from '../security/encryption/tenant-cipher.ts';
import { addBallast } from './ballast.ts';
import { Channel } from './channel.ts';
import type { Call, KafkaThreadData, Reply } from './kafka-messages.ts';

addBallast();

const { encryption, growthBytes } = workerData as KafkaThreadData;
const { encryptionKey, encryptionReadKeys = [] } = encryption;
const cipher = encryptionKey && new KeyRing(encryptionKey, encryptionReadKeys);
const ids = new UuidMinter(SYSTEM_CLOCK, new SystemRng());
const collect = bufferCollector(() => growthBytes);
let channel: Channel<Reply, Call<DecodeTask>>;
let decoding: Decoding | undefined;

parentPort!.once('message', (decodePort: MessagePort) => {
  channel = new Channel(decodePort, {
    receive: (call) => watch(call.id, decode(call)),
    // Each reply gets a buffer of its own, so it keeps no memory of another connection alive.
    defer: (flush) => flush(),
  });
  parentPort!.on('message', (call: Call<RenderTask>) => watch(call.id, render(call)));
});

async function decode({ id, task }: Call<DecodeTask>): Promise<void> {
  decoding ??= new Decoding({ hashKey: task.hashKey.slice(), mintIds: (count) => ids.mint(count) });
  const result = await decodeTask(decoding, task);
  channel.send({ id, result: result.map(prebuilt) });
  for (const it of result) if ('push' in it) decoding.bodies.giveBack(it.push.body);
}

/** The batch of a transaction is staged as it is, and gets its blocks when it commits. */
function prebuilt(result: DecodeResult): DecodeResult {
  if (!('push' in result) || result.producer?.transactionalId !== undefined) return result;
  return { ...result, push: prebuildPush(result.push) };
}

async function render({ id, task }: Call<RenderTask>): Promise<void> {
  const opener = cipher === undefined ? NO_OPENER : tenantCipher(cipher, task.tenant);
  const result = await paced(SYSTEM_CLOCK, renderTask(task, opener));
  const buffers = result.lanes.flatMap(({ chunks }) =>
    chunks.map((it) => it.buffer as ArrayBuffer),
  );
  parentPort!.postMessage({ id, result } satisfies Reply, [...new Set(buffers)]);
}

function watch(id: number, work: Promise<void>): void {
  work.then(collect, (error: Error) => parentPort!.postMessage({ id, error } satisfies Reply, []));
}
