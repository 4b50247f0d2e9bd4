// RabbitMQ nodes on loopback, with data, names and Erlang's port mapper of their own: nothing that runs on this
// machine already is touched.

import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { reservePort } from '@queen-ts/base/testing';
import { temporaryFolder } from '../temporary-folder.ts';
import { findProgram, PeerProcess } from './programs.ts';

const START_MS_MAX = 90_000;
/** Where Debian has the server itself; the program on the search path starts it as another user. */
const SERVER_FOLDERS = ['/usr/lib/rabbitmq/bin'];

/** The programs that it takes. */
export interface RabbitPrograms {
  readonly server: string;
  readonly portMapper: string;
}

/** A running cluster. */
export interface RabbitNodes {
  /** Of AMQP, one a node. */
  readonly ports: readonly number[];
  readonly pids: readonly number[];
  readonly end: () => Promise<void>;
}

/** Undefined: it is not installed. QUEEN_BENCH_RABBITMQ may name `rabbitmq-server`. */
export function findRabbitMq(): RabbitPrograms | undefined {
  const server = findProgram('rabbitmq-server', 'QUEEN_BENCH_RABBITMQ', SERVER_FOLDERS);
  const portMapper = findProgram('epmd', 'QUEEN_BENCH_EPMD');
  return server === undefined || portMapper === undefined ? undefined : { server, portMapper };
}

/** Starts so many nodes as one cluster. */
export async function startRabbitNodes(
  { server, portMapper }: RabbitPrograms,
  count: number,
): Promise<RabbitNodes> {
  const folder = temporaryFolder('queen-rabbitmq-');
  const mapperPort = String(await reservePort());
  const names = Array.from({ length: count }, (_, i) => `queen-bench-${i + 1}@localhost`);
  const mapperArgs = ['-port', mapperPort, '-address', '127.0.0.1'];
  const processes = [new PeerProcess('epmd', portMapper, mapperArgs)];
  const end = async (): Promise<void> => {
    await Promise.all(processes.toReversed().map((it) => it.end()));
    folder.remove();
  };
  const ports: number[] = [];
  try {
    // One after the other: the later ones join the first.
    for (const [i, name] of names.entries()) {
      const port = await reservePort();
      const path = join(folder.path, `node-${i + 1}`);
      writeFileSync(`${path}.conf`, configuration(port, names));
      const environment = {
        ...environmentOf(name, path),
        // The cookie by which nodes know each other is made there.
        HOME: folder.path,
        ERL_EPMD_PORT: mapperPort,
        ERL_EPMD_ADDRESS: '127.0.0.1',
        RABBITMQ_DIST_PORT: String(await reservePort()),
      };
      const node = new PeerProcess('rabbitmq-server', server, [], environment);
      processes.push(node);
      await node.ready(() => accepts(port), START_MS_MAX);
      ports.push(port);
    }
    return { ports, pids: processes.slice(1).map(({ pid }) => pid), end };
  } catch (error) {
    await end();
    throw error;
  }
}

function configuration(port: number, names: readonly string[]): string {
  return [
    `listeners.tcp.1 = 127.0.0.1:${port}`,
    'log.console = false',
    'cluster_formation.peer_discovery_backend = classic_config',
    ...names.map((name, i) => `cluster_formation.classic_config.nodes.${i + 1} = ${name}`),
    '',
  ].join('\n');
}

function environmentOf(name: string, path: string): Record<string, string> {
  return {
    RABBITMQ_NODENAME: name,
    RABBITMQ_CONFIG_FILE: path,
    RABBITMQ_MNESIA_BASE: `${path}-data`,
    RABBITMQ_LOG_BASE: `${path}-log`,
    RABBITMQ_PID_FILE: `${path}.pid`,
    RABBITMQ_ENABLED_PLUGINS_FILE: `${path}-plugins`,
    // None: nothing of the machine's own configuration.
    RABBITMQ_CONF_ENV_FILE: `${path}-none`,
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '-kernel inet_dist_use_interface {127,0,0,1}',
    // Makes the script become the server, so that its process id is the server's.
    RUNNING_UNDER_SYSTEMD: 'true',
  };
}

function accepts(port: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connect({ host: '127.0.0.1', port });
  socket.on('connect', () => resolve(true));
  socket.on('error', () => resolve(false));
  return promise.finally(() => socket.destroy());
}
