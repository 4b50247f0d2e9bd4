// A Redis that syncs every write before it answers (`appendfsync always`), on an empty directory. It neither
// snapshots nor rewrites its file meanwhile: work that it would have to do as well.

import { reservePort } from '@queen-ts/base/testing';
import { temporaryFolder } from '../temporary-folder.ts';
import { findProgram, PeerProcess } from './programs.ts';
import { command, RedisConnection } from './resp.ts';

const START_MS_MAX = 10_000;
const SETTINGS =
  '--bind 127.0.0.1 --appendonly yes --appendfsync always --auto-aof-rewrite-percentage 0';

/** A running server. */
export interface RedisServer {
  readonly port: number;
  readonly pid: number;
  readonly end: () => Promise<void>;
}

/** Path of `redis-server`; undefined: it is not installed. QUEEN_BENCH_REDIS may name it. */
export function findRedis(): string | undefined {
  return findProgram('redis-server', 'QUEEN_BENCH_REDIS');
}

/** Starts one. */
export async function startRedis(path: string): Promise<RedisServer> {
  const folder = temporaryFolder('queen-redis-');
  const port = await reservePort();
  const place = ['--save', '', '--port', String(port), '--dir', folder.path];
  const server = new PeerProcess('redis-server', path, [...SETTINGS.split(' '), ...place]);
  const end = async (): Promise<void> => {
    await server.end();
    folder.remove();
  };
  try {
    await server.ready(() => answers(port), START_MS_MAX);
    return { port, pid: server.pid, end };
  } catch (error) {
    await end();
    throw error;
  }
}

async function answers(port: number): Promise<boolean> {
  const connection = new RedisConnection(port);
  const answer = await connection.send(command('PING'), 1).catch(() => undefined);
  connection.close();
  return answer !== undefined;
}
