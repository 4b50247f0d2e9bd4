// Starts nodes on existing directories: as plain processes, or in containers with little memory and a slow disk.

import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { reservePort } from '@queen-ts/base/testing';
import type { Environment } from '../broker-process.ts';
import { requestOnce } from '../http/connection.ts';
import { BROKER_ENVIRONMENT, BROKER_NODE_FLAGS, entryOf } from '../launcher.ts';
import { membersOf, STOP_MS_MAX } from '../runner/stage.ts';
import type { Server, Stage } from '../runner/stage.ts';
import { inParallel, until } from '../runner/timing.ts';

const IMAGE = 'node:26-slim';

/** A running node. */
export interface StoreNode extends Server {
  readonly kafkaPort: number;
  /** Stops it cleanly. */
  readonly stop: () => Promise<unknown>;
}

interface Setup {
  readonly port: number;
  readonly dataDirectory: string;
  readonly environment: Environment;
}

/** Whether Docker runs and has the image. */
export function hasContainers(): boolean {
  return spawnSync('docker', ['image', 'inspect', IMAGE]).status === 0;
}

/** Starts one member for each directory. A limited one starts with none of its files in the page cache. */
export async function startNodes(
  stage: Stage,
  directories: readonly string[],
  isLimited: boolean,
): Promise<StoreNode[]> {
  const members = await membersOf(directories.length);
  return inParallel(directories.length, async (i) => {
    const kafkaPort = await reservePort();
    const kafka = { QUEEN_KAFKA_EMBEDDED: 'true', QUEEN_KAFKA_ADDR: `127.0.0.1:${kafkaPort}` };
    const { port, environment } = members[i]!;
    const setup = {
      port,
      dataDirectory: directories[i]!,
      environment: { ...environment, ...kafka },
    };
    if (isLimited) return { kafkaPort, ...(await startContainer(stage, setup)) };
    const node = await stage.node(setup);
    return { kafkaPort, url: node.url, pid: node.pid, stop: () => node.terminate(STOP_MS_MAX) };
  });
}

async function startContainer(stage: Stage, setup: Setup): Promise<Omit<StoreNode, 'kafkaPort'>> {
  const { port, dataDirectory } = setup;
  evict(dataDirectory);
  const disk = diskOf(dataDirectory);
  const environment = {
    ...BROKER_ENVIRONMENT,
    ...setup.environment,
    PORT: port,
    QUEEN_RAFT_DIR: '/data',
  };
  const id = run('docker', [
    ...'run --detach --network=host --memory=512m --memory-swap=512m'.split(' '),
    // The read limits of a cloud volume without extras, such as gp3 on AWS.
    `--device-read-iops=${disk}:3000`,
    `--device-read-bps=${disk}:125000000`,
    `--user=${process.getuid!()}`,
    `--volume=${stage.checkout}:/queen:ro`,
    `--volume=${dataDirectory}:/data`,
    ...Object.entries(environment).map(([name, value]) => `--env=${name}=${value}`),
    IMAGE,
    'node',
    ...BROKER_NODE_FLAGS,
    entryOf('/queen'),
  ]);
  const inspect = (field: string): number =>
    Number(run('docker', ['inspect', `--format={{.State.${field}}}`, id]));
  stage.defer(() => {
    const code = inspect('ExitCode');
    if (code !== 0)
      console.error(`a container ended with ${code}:\n${run('docker', ['logs', '--tail=20', id])}`);
    run('docker', ['rm', '--force', id]);
  });
  const url = `http://127.0.0.1:${port}`;
  await until('the container to serve', () =>
    requestOnce([url], 'GET', '/health').then(Boolean, () => false),
  );
  return {
    url,
    pid: inspect('Pid'),
    stop: () => Promise.resolve(run('docker', ['stop', '--time=120', id])),
  };
}

/** Drops the files of a directory from the page cache. */
function evict(directory: string): void {
  run('sync', ['--file-system', directory]);
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    const input = `if=${join(entry.parentPath, entry.name)}`;
    if (entry.isFile()) run('dd', [input, 'iflag=nocache', 'count=0', 'status=none']);
  }
}

/** The kernel limits whole disks, not their partitions. */
function diskOf(directory: string): string {
  const device = run('findmnt', [
    '--noheadings',
    '--nofsroot',
    '--output=SOURCE',
    `--target=${directory}`,
  ]);
  return run('lsblk', ['--noheadings', '--nodeps', '--paths', '--output=PKNAME', device]) || device;
}

function run(program: string, args: readonly string[]): string {
  return execFileSync(program, args, { encoding: 'utf8' }).trim();
}
