// Runs the writer and the reader of a continuous backup on a virtual clock, against a mock cluster and a store in memory.

import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { readChains } from '../commands/backup/chain/chain.ts';
import { ChainReader } from '../commands/backup/chain/reader.ts';
import type { BackupTarget } from '../commands/backup/chain/target.ts';
import { ChainWriter } from '../commands/backup/chain/writer.ts';
import type { ChainWriterOptions } from '../commands/backup/chain/writer.ts';

/** The cluster commits entry n at second n. */
export class BackupSimulation {
  nowMs = 1000;
  /** The cluster that responds. */
  cluster = { clusterId: '00000000-0000-0000-0000-000000000007', term: 1 };
  /** The bytes of a full backup that follow its manifest. */
  snapshot: Uint8Array = new Uint8Array();
  /** How far the cluster's wall clock is ahead. */
  clockErrorMs = 0;
  readonly files = new Map<string, Buffer>();
  /** Runs before each request to the store, and can delay or fail it. */
  onRequest: (kind: 'list' | 'read' | 'write' | 'remove', name: string) => unknown = () => {};

  readonly target: BackupTarget = {
    name: 'mock',
    list: async () => {
      await this.onRequest('list', '');
      return new Map(Array.from(this.files, ([name, { length }]) => [name, length]));
    },
    read: async (name) => {
      await this.onRequest('read', name);
      return this.files.get(name);
    },
    write: async (name, bytes) => {
      await this.onRequest('write', name);
      this.files.set(name, Buffer.from(bytes));
    },
    remove: async (name) => {
      await this.onRequest('remove', name);
      this.files.delete(name);
    },
  };

  /** One run of `backup follow`. */
  async follow(durationMs: number, options: Partial<ChainWriterOptions> = {}): Promise<void> {
    const [stop, endMs] = [new AbortController(), this.nowMs + durationMs];
    const admin: ChainWriterOptions['admin'] = {
      backup: () => sealed(this.#full()),
      backupIncrement: ({ after }) => sealed(this.#increment(after)),
    };
    const pause = async (delayMs: number): Promise<void> => {
      await setImmediate();
      if (this.nowMs >= endMs) stop.abort();
      else this.nowMs += delayMs;
    };
    await new ChainWriter(
      {
        admin,
        members: [admin],
        target: this.target,
        intervalMs: 2000,
        fullEveryMs: Infinity,
        keepMs: Infinity,
        bytesPerSecond: undefined,
        signal: stop.signal,
        say: () => {},
        show: () => {},
        ...options,
      },
      { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs, pause },
    ).run();
  }

  /** Lists the store. */
  async openReader(): Promise<ChainReader> {
    return new ChainReader(this.target, await readChains(this.target), () => {});
  }

  #full(): Buffer {
    const index = Math.floor(this.nowMs / 1000);
    const manifest = JSON.stringify({
      ...this.cluster,
      index,
      startedAt: new Date(this.nowMs + this.clockErrorMs),
      lastWriteMs: 0,
    });
    const head = Buffer.alloc(18, 'QUEENBAK');
    head.writeUInt32BE(manifest.length, 10);
    return Buffer.concat([head, Buffer.from(manifest), this.snapshot]);
  }

  #increment(afterIndex: number): Buffer {
    const { clusterId, term } = this.cluster;
    const range = {
      afterIndex,
      lastIndex: Math.floor(this.nowMs / 1000),
      untilMs: this.nowMs + this.clockErrorMs,
    };
    return Buffer.from(
      `${JSON.stringify({ format: 1, clusterId, afterTerm: term, lastTerm: term, ...range })}\n`,
    );
  }
}

async function* sealed(bytes: Buffer): AsyncGenerator<Uint8Array> {
  yield Buffer.concat([bytes, createHash('sha256').update(bytes).digest()]);
}
