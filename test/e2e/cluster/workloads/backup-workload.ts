// Takes backups from any member through the SDK, one after the other. A few of those that were complete
// are restored in the end, and compared with the pushes of other workloads.

import { randomBelow } from '@queen-ts/base';
import { createWriteStream } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { BrokerProcess, makeDataDir } from '../../../support/broker-process.ts';
import { executable } from '../backup/operator.ts';
import { checkBackup } from '../checkers/backups.ts';
import type { NodeContents } from '../history/records.ts';
import { Findings } from '../history/verdict.ts';
import { readContents } from './contents.ts';
import { MemberClient } from './member-client.ts';
import { connect, outcomeOf } from './sdk.ts';
import type { NamedVerdict, Workload, WorkloadContext } from './workload.ts';

const KEPT_MAX = 3;
const PAUSE_MS = 5000;

/** The backups of a run. */
export class BackupWorkload implements Workload {
  readonly reads = [];
  readonly #context: WorkloadContext;
  readonly #urls: readonly string[];
  readonly #sources: readonly Workload[];
  /** When each kept backup began. Its file is named after its position. */
  readonly #startsUs: number[] = [];
  #folder = '';

  /** @param others of these, the ones that have `pushes` are looked for in the backups. */
  constructor(context: WorkloadContext, urls: readonly string[], others: readonly Workload[]) {
    this.#context = context;
    this.#urls = urls;
    this.#sources = others.filter(({ pushes }) => pushes !== undefined);
  }

  async prepare(): Promise<void> {
    this.#folder = await makeDataDir();
  }

  async run(signal: AbortSignal): Promise<void> {
    const rng = this.#context.rng();
    const file = join(this.#folder, 'next');
    for (let count = 0; !signal.aborted;) {
      await pause(PAUSE_MS + randomBelow(rng, PAUSE_MS));
      const queen = connect([this.#urls[randomBelow(rng, this.#urls.length)]!]);
      const startUs = MemberClient.nowUs();
      const { kind } = await outcomeOf(pipeline(queen.admin.backup(), createWriteStream(file)));
      await queen.close();
      if (kind !== 'ok') continue;
      // Reservoir sampling: every backup is equally likely to be kept.
      const position = count < KEPT_MAX ? count : randomBelow(rng, count + 1);
      count += 1;
      if (position >= KEPT_MAX) continue;
      await rename(file, join(this.#folder, String(position)));
      this.#startsUs[position] = startUs;
    }
  }

  async settle(): Promise<void> {}

  async judge(): Promise<readonly NamedVerdict[]> {
    const pushes = this.#sources.flatMap((source) => source.pushes ?? []);
    const verdicts: NamedVerdict[] = [];
    try {
      for (const [position, startUs] of this.#startsUs.entries()) {
        const verdict = checkBackup(pushes, startUs, await this.#restore(String(position)));
        verdicts.push({ checker: `backup at ${Math.round(startUs / 1e6)} s`, ...verdict });
      }
    } finally {
      await rm(this.#folder, { recursive: true });
    }
    if (verdicts.length > 0) return verdicts;
    return [{ checker: 'backup', ...new Findings().verdict({ 'complete backup': 0 }) }];
  }

  async #restore(name: string): Promise<NodeContents> {
    const node = await BrokerProcess.launch({
      fillDataDir: async (dir) => {
        const file = join(this.#folder, name);
        const { code, stderr } = await executable('backup', 'restore', file, '--dir', dir);
        if (code !== 0) throw new Error(`a complete backup was not restored: ${stderr}`);
      },
    });
    const client = new MemberClient([node.url], this.#context.rng());
    try {
      const reads = this.#sources.flatMap((source) => source.reads);
      return (await readContents(client, reads))[0]!;
    } finally {
      client.close();
      await node.dispose();
    }
  }
}
