// What an operator asks about one process: clock, disk, open files, memory and exposure.

import type { Clock } from '@queen-ts/base';
import { isLoopbackHost } from '@queen-ts/cluster';
import type { Broker } from '@queen-ts/cluster';
import { describeWork, readNumbersUsed } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import { opendir, readFile } from 'node:fs/promises';
import { totalmem } from 'node:os';
import { memoryLimitBytes } from '../config/machine.ts';
import { usedPart } from '../system/disk-watch.ts';
import type { DiskWatch } from '../system/disk-watch.ts';
import type { InternalErrors } from '../logging/internal-errors.ts';
import type { LinkStatus } from './link-status.ts';

const READ_TIMEOUT_US = 200_000;

/** The disk and the port of a node. One that runs in memory has neither. */
export interface NodeHost {
  readonly disk: Pick<DiskWatch, 'room' | 'gate'>;
  /** The used percentages at which pushes are refused, and accepted again. */
  readonly diskHighPercent: number;
  readonly diskLowPercent: number;
  readonly memoryLimitBytes?: number | undefined;
  readonly address: string;
  readonly port: number;
  readonly isAuthenticated: boolean;
  readonly hasTls: boolean;
}

/** The facts of one node, as the members route shows them. */
export interface NodeFacts {
  readonly wallMs: number;
  /** The cluster's clock minus `wallMs`. */
  readonly clusterClockOffsetMs: number;
  /** The release of Node's time zone data, such as `2026c`. */
  readonly zoneData?: string | undefined;
  /** The used part of each counter that has an end. */
  readonly numbersUsed?: Record<string, number> | undefined;
  /** Absent unless the node is converting an older release's messages to segments. */
  readonly convertedRatio?: number | undefined;
  /** Absent unless the cluster is a standby, has one, or was one. */
  readonly link?: LinkStatus | undefined;
  /** Absent unless segments wait for their repair. */
  readonly damagedSegments?: number | undefined;
  readonly internalErrors: {
    readonly count: number;
    readonly lastAt: string | null;
    readonly lastWork: string | null;
    readonly setAside: readonly { readonly work: string; readonly retryAt: string }[];
  };
  readonly disk: {
    readonly usedBytes: number;
    readonly freeBytes: number;
    readonly usedRatio: number;
    readonly highWatermark: number;
    readonly lowWatermark: number;
    readonly full: boolean;
  } | null;
  readonly openFiles: { readonly used: number; readonly limit: number } | null;
  readonly memory: {
    readonly rssBytes: number;
    readonly heapUsedBytes: number;
    readonly limitBytes: number;
  };
  readonly exposure: {
    readonly address: string;
    readonly authenticated: boolean;
    readonly tls: boolean;
    readonly open: boolean;
  } | null;
}

/** Reads the facts now. */
export async function readNodeFacts({
  broker,
  clock,
  host,
  internalErrors,
}: {
  readonly broker: Pick<Broker, 'status' | 'read' | 'calendar'>;
  readonly internalErrors?: InternalErrors;
  readonly clock: Clock;
  readonly host?: NodeHost;
}): Promise<NodeFacts> {
  const openFiles = host === undefined ? null : await readOpenFiles();
  const numbersUsed = await numbersUsedOf(broker, clock);
  const { convertedRatio, damagedSegments } = broker.status().log.store ?? {};
  const { rss, heapUsed } = process.memoryUsage();
  const limitBytes = Math.min(host?.memoryLimitBytes ?? memoryLimitBytes(), totalmem());
  return {
    wallMs: Math.floor(clock.wallUs() / 1000),
    clusterClockOffsetMs: Math.round(broker.status().clockOffsetUs / 1000),
    internalErrors: errorFactsOf(internalErrors, broker),
    disk: host === undefined ? null : diskOf(host),
    openFiles,
    zoneData: process.versions['tz'],
    numbersUsed,
    convertedRatio: convertedRatio === 1 ? undefined : convertedRatio,
    damagedSegments: damagedSegments === 0 ? undefined : damagedSegments,
    memory: { rssBytes: rss, heapUsedBytes: heapUsed, limitBytes },
    exposure: host === undefined ? null : exposureOf(host),
  };
}

/** Undefined while the node cannot read its state: it must still report the other facts. */
async function numbersUsedOf(
  broker: Pick<Broker, 'read'>,
  clock: Clock,
): Promise<NodeFacts['numbersUsed']> {
  try {
    return await broker.read(readNumbersUsed, {
      deadlineUs: clock.monotonicUs() + READ_TIMEOUT_US,
      from: 'node',
    });
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}

function errorFactsOf(
  errors: InternalErrors | undefined,
  broker: Pick<Broker, 'status' | 'calendar'>,
): NodeFacts['internalErrors'] {
  const newest = errors?.newest;
  return {
    count: Object.values(errors?.counts ?? []).reduce((sum, count) => sum + count, 0),
    lastAt: newest === undefined ? null : new Date(newest.wallMs).toISOString(),
    lastWork: newest?.work ?? null,
    setAside: (broker.status().setAside ?? []).map(({ path, untilUs }) => ({
      work: describeWork(path),
      retryAt: new Date(broker.calendar.dateUs(untilUs) / 1000).toISOString(),
    })),
  };
}

function diskOf({ disk, diskHighPercent, diskLowPercent }: NodeHost): NodeFacts['disk'] {
  return {
    ...disk.room,
    usedRatio: usedPart(disk.room),
    highWatermark: diskHighPercent / 100,
    lowWatermark: diskLowPercent / 100,
    full: disk.gate.isClosed,
  };
}

function exposureOf({ address, isAuthenticated, hasTls }: NodeHost): NodeFacts['exposure'] {
  const open = !isAuthenticated && !isLoopbackHost(address);
  return { address, authenticated: isAuthenticated, tls: hasTls, open };
}

/** Null where the system does not tell: only Linux does. */
async function readOpenFiles(): Promise<NodeFacts['openFiles']> {
  try {
    const limit = /^Max open files +(\d+)/m.exec(await readFile('/proc/self/limits', 'utf8'))?.[1];
    if (limit === undefined) return null;
    // The listing itself takes one.
    let used = -1;
    for await (const _ of await opendir('/proc/self/fd', { bufferSize: 1024 })) used += 1;
    return { used, limit: Number(limit) };
  } catch {
    return null;
  }
}
