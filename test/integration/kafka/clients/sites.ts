// Consumers keep running through a planned switch, and then through a promotion that loses records which they have read.

import assert from 'node:assert/strict';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { reservePort } from '@queen-ts/base/testing';
import { propertiesFile } from '@queen-ts/bench/apache-kafka';
import type { Stage } from '@queen-ts/bench/stage';
import { FETCH } from '@queen-ts/kafka/testing';
import { cli } from '../../../e2e/cluster/backup/operator.ts';
import { eventually } from '../../../support/eventually.ts';
import { ownClass } from './java.ts';
import { LIBRARIES } from './libraries.ts';
import { Program } from './program.ts';

const NAMES = ['java', 'confluent-kafka', 'franz-go'];
const TOKEN = 'a-link-token-of-a-test';

export async function changeOfSite(stage: Stage): Promise<string> {
  const port = await reservePort();
  const address = `127.0.0.1:${port}`;
  const commands = NAMES.map((it) => LIBRARIES[it]!.command(it, stage, { address }));
  let site = await startSite(stage, address);
  // Like a DNS name, it moves new connections only.
  const name = createServer((it) =>
    pipeline(it, connect(site.kafkaPort, '127.0.0.1'), it, () => {}),
  );
  name.listen(port, '127.0.0.1').unref();
  const post = (path, body) => stage.connect(site.node).request('POST', `/api/v1/${path}`, body);
  await post('configure', { queue: 't', options: { kafkaPartitions: 1 } });
  const readers = commands.map((it) => new Program(stage, it, { KAFKA_ADDRESS: address }));
  for (const reader of readers) reader.write('follow t\n');
  const sent: string[] = [];
  const push = async (to, count) => {
    const items = Array.from({ length: count }, () => ({
      queue: 't',
      payload: sent.push(String(sent.length + 1)),
    }));
    await stage.connect(to.node).request('POST', '/api/v1/push', { items });
    site = to;
    const startMs = performance.now();
    const waits = readers.map(async (reader, i) => {
      await reader.until(
        `${NAMES[i]} at ${sent.length}`,
        () => reader.lines.at(-1) === sent.at(-1),
      );
      assert.deepEqual(reader.lines, sent, NAMES[i]);
      return `${NAMES[i]} ${((performance.now() - startMs) / 1000).toFixed(1)} s`;
    });
    return Promise.all(waits);
  };
  await push(site, 2);

  const second = await startSite(stage, address, site.node.url);
  await standby('switch', '--url', site.node.url, '--to', second.node.url);
  const pauses = await push(second, 3);

  const third = await startSite(stage, address, second.node.url);
  await third.node.kill();
  await push(second, 5);
  await second.node.kill();
  await third.node.start();
  await standby('promote', '--url', third.node.url);
  await push(third, 8);
  return `nothing skipped or repeated; pauses in a switch: ${pauses.join(', ')}`;
}

/** A Java consumer reads from a restored copy, and is then moved back to the original, whose leader epoch is lower. */
export async function movingBack(stage: Stage): Promise<string> {
  const same = await moveBack(stage, true);
  return `${same}; where its leader does not exist, ${await moveBack(stage, false)}`;
}

async function moveBack(stage: Stage, hasLeader: boolean): Promise<string> {
  const port = await reservePort();
  const address = `127.0.0.1:${port}`;
  // Only a client that bootstraps again forgets the epoch.
  const commands = ['rebootstrap', 'none'].map((strategy) => {
    const settings = { 'bootstrap.servers': address, 'metadata.recovery.strategy': strategy };
    return ownClass('Driver', [propertiesFile(stage, settings)]);
  });
  const environment = { QUEEN_RAFT_NODE_ID: hasLeader ? '1' : '7' };
  const original = await startSite(stage, hasLeader ? address : undefined, undefined, {
    environment,
  });
  const post = ({ node }, path, body) =>
    stage.connect(node).request('POST', `/api/v1/${path}`, body);
  await post(original, 'configure', { queue: 't', options: { kafkaPartitions: 1 } });
  await post(original, 'push', { items: [{ queue: 't', payload: 1 }] });
  const [backup, dataDirectory] = ['backup', 'data'].map((it) => join(stage.folder(), it));
  await cli('backup', 'create', backup, '--url', original.node.url);
  await cli('backup', 'restore', backup, '--dir', dataDirectory);
  const restored = await startSite(stage, address, undefined, { dataDirectory });
  await post(restored, 'push', { items: [{ queue: 't', payload: 2 }] });
  await post(original, 'push', { items: [{ queue: 't', payload: 3 }] });
  let site = restored;
  const name = createServer((it) => {
    const node = connect(site.kafkaPort, '127.0.0.1');
    if (hasLeader || site === restored) pipeline(it, node, it, () => {});
    else pipeline(it, withoutFetches, node, it, () => {});
  });
  name.listen(port, '127.0.0.1').unref();
  const readers = commands.map((it) => new Program(stage, it));
  for (const reader of readers) reader.write('follow t\n');
  for (const it of readers) await it.until('the restored records', () => it.lines.at(-1) === '2');
  site = original;
  await restored.node.kill();
  const ends = readers.map(async (it) => {
    await it.until('a record or an error', () => /^(3|error)/.test(it.lines.at(-1)!));
    // Both ends are right: a client that has forgotten its epoch reads the original from the start, and one that still
    // sends the copy's epoch is told INCONSISTENT_CLUSTER_ID. Only a silent stall would hide the move (ADR 0101).
    assert.match(it.lines.join(' '), /^1 2 (1 3$|error .*Unexpected error code 104)/);
    return it.lines.at(-1) === '3' ? 'reads on' : 'gets error 104';
  });
  const [again, without] = await Promise.all(ends);
  return `with a new bootstrap it ${again}, and without one it ${without}`;
}

/** Passes requests on, and breaks the connection at a fetch. So it is like a cluster in which only the old leader is gone. */
async function* withoutFetches(requests: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let rest = Buffer.alloc(0);
  for await (const chunk of requests) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 6 && rest.length >= 4 + rest.readInt32BE(0)) {
      if (rest.readInt16BE(4) === FETCH.key) {
        // The responses to earlier requests still arrive.
        await pause(200);
        throw new Error('a fetch');
      }
      yield rest.subarray(0, 4 + rest.readInt32BE(0));
      rest = rest.subarray(4 + rest.readInt32BE(0));
    }
  }
}

/** Without `address` it advertises its own. */
async function startSite(
  stage: Stage,
  address: string | undefined,
  source?: string,
  setup: { environment?: object; dataDirectory?: string } = {},
) {
  const kafkaPort = await reservePort();
  const environment = {
    QUEEN_KAFKA_EMBEDDED: 'true',
    QUEEN_KAFKA_ADDR: `127.0.0.1:${kafkaPort}`,
    QUEEN_KAFKA_ADVERTISED_ADDR: address ?? `127.0.0.1:${kafkaPort}`,
    QUEEN_LINK_TOKEN: TOKEN,
    ...setup.environment,
    ...(source && {
      QUEEN_LINK_STANDBY: 'true',
      QUEEN_LINK_SOURCE: source,
      QUEEN_LINK_SOURCE_TOKEN: TOKEN,
    }),
  };
  return { kafkaPort, node: await stage.node({ ...setup, environment }) };
}

function standby(...args: string[]) {
  return eventually(args[0]!, async () => (await cli('standby', ...args, '--yes')).code === 0);
}
