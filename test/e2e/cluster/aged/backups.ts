// The backups of an aged cluster: full ones that are verified, and a continuous one that is restored and read.

import { randomBelow } from '@queen-ts/base';
import { reservePort } from '@queen-ts/base/testing';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { BrokerProcess } from '../../../support/broker-process.ts';
import { eventually } from '../../../support/eventually.ts';
import { outputOf } from '../../../support/output-of.ts';
import { startCli } from '../backup/operator.ts';
import type { MemberCluster } from '../harness/member-cluster.ts';
import { metricOf } from '../harness/numbered.ts';
import { Findings } from '../history/verdict.ts';
import type { NamedVerdict, Workload, WorkloadContext } from '../workloads/workload.ts';
import { repeat } from './timing.ts';
import type { Timing } from './timing.ts';

const RESTORABLE = 'queen_backup_restorable_timestamp_seconds';
const RESTORABLE_MS = 900_000;

/** Where the backups come from and go to. */
export interface BackupPlan {
  readonly cluster: MemberCluster;
  readonly timing: Timing;
  readonly folder: string;
  /** What the restored node must hold. */
  readonly workloads: readonly Workload[];
}

/** The backups of one run. */
export class Backups implements Workload {
  readonly reads = [];
  readonly #context: WorkloadContext;
  readonly #plan: BackupPlan;
  readonly #target: string;
  readonly #findings = new Findings();
  #completeCount = 0;
  #follower: ChildProcess | undefined;

  constructor(context: WorkloadContext, plan: BackupPlan) {
    this.#context = context;
    this.#plan = plan;
    this.#target = join(plan.folder, 'continuous');
  }

  async prepare(): Promise<void> {
    const { cluster, timing } = this.#plan;
    const gaps = (count: number): string => `${Math.ceil((count * timing.gapMs) / 1000)}s`;
    // A second chain begins late in the run, and the first is soon deleted: each is as large as a member's data.
    const flags = ['--url', cluster.urls.join(), '--full-every', gaps(7), '--keep', gaps(0.2)];
    void timing.upgraded.then(() => {
      const follower = startCli(['backup', 'follow', this.#target, ...flags]);
      outputOf(follower);
      process.once('exit', () => follower.kill('SIGKILL'));
      this.#follower = follower;
    });
  }

  run(signal: AbortSignal): Promise<void> {
    const { cluster, timing, folder } = this.#plan;
    const [rng, file] = [this.#context.rng(), join(folder, 'full')];
    return repeat(timing, rng, signal, async () => {
      const url = cluster.urls[randomBelow(rng, cluster.urls.length)]!;
      // A fault may interrupt it.
      if ((await failureOf('create', file, '--url', url)) !== undefined) return;
      this.#completeCount += 1;
      const failure = await failureOf('verify', file);
      this.#findings.expect(failure === undefined, () => failure!);
      await rm(file);
    });
  }

  async settle(): Promise<void> {}

  async judge(): Promise<readonly NamedVerdict[]> {
    const required = { 'complete backup': this.#completeCount };
    const verdicts = [{ checker: 'full backups', ...this.#findings.verdict(required) }];
    await this.#stopFollowing();
    const fillDataDir = async (directory: string): Promise<void> => {
      const failure = await failureOf('restore', this.#target, '--dir', directory);
      if (failure !== undefined) throw new Error(failure);
    };
    const kafkaAddress = `127.0.0.1:${await reservePort()}`;
    const env = { QUEEN_KAFKA_EMBEDDED: 'true', QUEEN_KAFKA_ADDR: kafkaAddress };
    const node = await BrokerProcess.launch({ env, fillDataDir });
    try {
      for (const workload of this.#plan.workloads) {
        if (workload.judgeRestore)
          verdicts.push(await workload.judgeRestore(node.url, kafkaAddress));
      }
    } finally {
      await node.dispose();
    }
    return verdicts;
  }

  /** Waits until the present moment can be restored. */
  async #stopFollowing(): Promise<void> {
    const { cluster } = this.#plan;
    const nowSeconds = Date.now() / 1000;
    const isRestorable = async (): Promise<boolean> => {
      await pause(500);
      const times = cluster.members.map((id) => metricOf(cluster.member(id), RESTORABLE));
      return (await Promise.all(times)).some((seconds) => seconds > nowSeconds);
    };
    await eventually('the continuous backup', isRestorable, RESTORABLE_MS);
    this.#follower!.kill('SIGKILL');
  }
}

/** Runs `queen-ts backup`, and returns its complaint if it fails. */
async function failureOf(...args: string[]): Promise<string | undefined> {
  const child = startCli(['backup', ...args]);
  const output = outputOf(child);
  const [code] = await once(child, 'close');
  return code === 0 ? undefined : `backup ${args[0]}: ${output.stderr.slice(-2000)}`;
}
