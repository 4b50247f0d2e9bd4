// Members of the consumer protocol behind a proxy that delays responses and cuts connections.

import assert from 'node:assert/strict';
import { connect, createServer } from 'node:net';
import type { Socket } from 'node:net';
import { reservePort } from '@queen-ts/base/testing';
import type { Stage } from '@queen-ts/bench/stage';
import { CONSUMER_GROUP_DESCRIBE } from '@queen-ts/kafka/testing';
import { withConnection } from '../../../e2e/cluster/workloads/kafka-producer.ts';
import { LIBRARIES } from './libraries.ts';
import { Program } from './program.ts';

const NAMES = ['java', 'confluent-kafka', 'franz-go'];
const DELAY_MS = 1300;

export async function badConnections(stage: Stage): Promise<string> {
  const [port, nodePort] = [await reservePort(), await reservePort()];
  const address = `127.0.0.1:${port}`;
  // An installation blocks this process, and so the proxy.
  const commands = new Map(NAMES.map((it) => [it, LIBRARIES[it]!.command(it, stage, { address })]));
  const proxy = new Proxy(stage, port, nodePort);
  const environment = {
    QUEEN_KAFKA_EMBEDDED: 'true',
    QUEEN_KAFKA_ADDR: `127.0.0.1:${nodePort}`,
    QUEEN_KAFKA_ADVERTISED_ADDR: address,
  };
  const node = await stage.node({ environment });
  const configure = { queue: 't', options: { kafkaPartitions: 6 } };
  await stage.connect(node).request('POST', '/api/v1/configure', configure);
  const memberCount = () =>
    withConnection(environment.QUEEN_KAFKA_ADDR, async (it) => {
      const { groups } = await it.request(CONSUMER_GROUP_DESCRIBE, { groupIds: ['t'] });
      return groups[0]!.members.length;
    });
  const members: Program[] = [];
  const join = async (name: string, share: number, more = {}): Promise<Program> => {
    const settings = { KAFKA_ADDRESS: address, KAFKA_GROUP_PROTOCOL: 'consumer', ...more };
    const member = new Program(stage, commands.get(name)!, settings);
    member.write('member t\n');
    members.push(member);
    await member.until(`partitions for ${name}`, () => {
      for (const { lines, stderr } of members)
        assert.equal(
          lines.find((it) => it.startsWith('error')),
          undefined,
          stderr || undefined,
        );
      return member.lines.includes(`owns ${share}`);
    });
    return member;
  };

  const first = await join('java', 6, { KAFKA_KEEPS_COMMITTING: 'true' });
  for (const name of NAMES) {
    proxy.delayMs = DELAY_MS;
    const member = await join(name, 3);
    proxy.delayMs = 0;
    await member.finish('leave\n');
    await first.until('all partitions', () => first.lines.at(-1) === 'owns 6');
  }
  await first.finish('leave\n');
  await first.until('an empty group', async () => (await memberCount()) === 0);

  const member = await join('java', 6);
  proxy.cut();
  await member.finish('leave\n');
  assert.equal(await memberCount(), 0, 'the leave after a cut');
  return `${NAMES.join(', ')} join with responses of ${DELAY_MS} ms; Java's commits all pass, and it leaves after a cut`;
}

class Proxy {
  /** How long each response is held back. */
  delayMs = 0;
  readonly #clients = new Set<Socket>();

  constructor(stage: Stage, port: number, nodePort: number) {
    const server = createServer((client) => {
      const node = connect(nodePort, '127.0.0.1');
      let written = Promise.resolve();
      this.#clients.add(client);
      client.pipe(node).on('data', (bytes: Buffer) => {
        const due = new Promise((resolve) => setTimeout(resolve, this.delayMs));
        written = Promise.all([written, due]).then(() => void client.write(bytes));
      });
      for (const socket of [client, node]) {
        socket
          .on('error', () => {})
          .on('close', () => {
            this.#clients.delete(client);
            for (const it of [client, node]) it.destroy();
          });
      }
    });
    server.listen(port, '127.0.0.1');
    stage.defer(() => void server.close());
  }

  cut(): void {
    for (const client of this.#clients) client.destroy();
  }
}
