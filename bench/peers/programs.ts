// Finds and starts the programs of other brokers, which the user installs.

import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { delimiter, join } from 'node:path';
import { reservePort } from '@queen-ts/base/testing';
import type { ChildProcess } from 'node:child_process';
import type { Server, Stage } from '../runner/stage.ts';
import { until } from '../runner/timing.ts';

/** Redis syncs every write. It neither takes snapshots nor rewrites its file, which favours it. */
const REDIS_SETTINGS =
  '--bind 127.0.0.1 --appendonly yes --appendfsync always --auto-aof-rewrite-percentage 0';

/** A program is missing on this machine. */
export class NotInstalled extends Error {}

/** Skips a contestant whose program is missing, and says so. */
export function unlessNotInstalled(error: unknown): undefined {
  if (!(error instanceof NotInstalled)) throw error;
  console.log(error.message);
}

/** A running server of another broker. */
export interface PeerServer extends Server {
  readonly port: number;
}

/** Returns the path that `variable` names, or else looks in `folders` and on the search path. */
export function findProgram(name: string, variable: string, ...folders: string[]): string {
  const named = process.env[variable];
  const places = [...folders, ...(process.env['PATH'] ?? '').split(delimiter)];
  const path = (named === undefined ? places.map((it) => join(it, name)) : [named]).find(
    existsSync,
  );
  if (path === undefined)
    throw new NotInstalled(`${name} is not installed, nor named by ${variable}`);
  return path;
}

/** Waits until a child process accepts connections. */
export async function listening(child: ChildProcess, port: number): Promise<PeerServer> {
  const accepts = (): Promise<boolean> => {
    if (child.exitCode !== null) throw new Error(`${child.spawnfile} ended with ${child.exitCode}`);
    const socket = connect({ host: '127.0.0.1', port });
    return new Promise<boolean>((resolve) => {
      socket.on('connect', () => resolve(true)).on('error', () => resolve(false));
    }).finally(() => socket.destroy());
  };
  await until(`${child.spawnfile} to listen`, accepts, 300_000);
  return { url: `http://127.0.0.1:${port}`, pid: child.pid, port };
}

/** Starts Redis on an empty directory. */
export async function startRedis(stage: Stage): Promise<PeerServer> {
  const [path, port] = [findProgram('redis-server', 'QUEEN_BENCH_REDIS'), await reservePort()];
  const place = ['--save', '', '--port', String(port), '--dir', stage.folder()];
  return listening(stage.spawn(path, [...REDIS_SETTINGS.split(' '), ...place]), port);
}
