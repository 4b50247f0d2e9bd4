// The installed package must find the native libraries that only a Snappy or LZ4 batch loads.

import { reservePort } from '@queen-ts/base/testing';
import { batchOf, CREATE_TOPICS } from '@queen-ts/kafka/testing';
import { expect } from 'vitest';
import { ENCODERS } from '../../fuzz/batches/encoders.ts';
import { Random } from '../../fuzz/random.ts';
import { fetchFrom } from '../../integration/kafka/lane-client.ts';
import { produce } from '../../integration/kafka/producing.ts';
import { RawClient } from '../../integration/kafka/raw-client.ts';
import { eventually } from '../../support/eventually.ts';
import type { Project } from './project.ts';

const CODECS = { snappy: 2, lz4: 3 };
const LOADERS = [
  "import('queen-ts/embed')",
  "Promise.resolve(require('./node_modules/queen-ts/dist/cjs/embed.cjs'))",
];

/** Sends a batch of each codec to an embedded broker from the ES modules, and to one from the CommonJS copy. */
export async function expectCompressedBatches(
  project: Project,
  env: Readonly<Record<string, string>> = {},
): Promise<void> {
  for (const loader of LOADERS) {
    const options = "{ dir: fs.mkdtempSync('kafka-'), env: { QUEEN_KAFKA_EMBEDDED: true } }";
    const program = `${loader}.then((it) => it.startBroker(${options})).then((it) => console.log(it.kafkaAddress))`;
    const { child, output, ended } = project.start(['node', '--eval', program], { env });
    await eventually('the address', () => output.stdout + output.stderr !== '', 60_000);
    expect(output.stderr).toBe('');
    await sendBatches(output.stdout.trim());
    child.kill('SIGKILL');
    await ended;
  }
}

/** The same for a node with a Kafka thread. */
export async function expectBatchesOnThread(project: Project): Promise<void> {
  const address = `127.0.0.1:${await reservePort()}`;
  const env = { QUEEN_HTTP_WORKERS: '1', QUEEN_KAFKA_EMBEDDED: 'true', QUEEN_KAFKA_ADDR: address };
  const { child, ended } = await project.serve(['node_modules/.bin/queen-ts', 'serve'], env);
  await sendBatches(address);
  child.kill('SIGTERM');
  expect(await ended).toBe(0);
}

async function sendBatches(address: string): Promise<void> {
  const records = Array.from({ length: 200 }, () => ({ value: 'ab'.repeat(100) }));
  const client = await RawClient.connect(address);
  const topics = [{ name: 't', numPartitions: 1, replicationFactor: 1 }];
  await client.request(CREATE_TOPICS, { timeoutMs: 20_000, topics });
  for (const [name, attributes] of Object.entries(CODECS)) {
    const pack = (records: Buffer): Buffer => ENCODERS[attributes]!(records, new Random(1));
    const batch = batchOf(records, { attributes, pack });
    expect(await produce(client, 't', batch), name).toMatchObject({ errorCode: 0 });
  }
  expect((await fetchFrom(client, 't')).records).toMatchObject([...records, ...records]);
  client.close();
}
