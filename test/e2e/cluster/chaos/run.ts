// One chaos run: workloads use the cluster while faults hurt it, one after the other with a pause; then it
// heals, the workloads settle, and every history is judged.

import { randomBelow } from '@queen-ts/base';
import type { Rng } from '@queen-ts/base';
import { setTimeout as sleep } from 'node:timers/promises';
import { readContents } from '../workloads/contents.ts';
import { MemberClient } from '../workloads/member-client.ts';
import type { NamedVerdict, Workload, WorkloadContext } from '../workloads/workload.ts';
import { checkAvailability } from '../checkers/availability.ts';
import type { Availability } from '../checkers/availability.ts';
import { checkRunTime } from '../checkers/run-time.ts';
import { StallMeter } from '../harness/stall-meter.ts';
import type { Fault } from './faults.ts';
import type { ChaosCluster } from './found.ts';
import type { Happening } from './happening.ts';
import type { WorkloadKind } from './workloads.ts';

const PAUSE_MS = 1500;

/** A fault that did not happen is tried again, so often in all. */
const TRIES_MAX = 3;

/** How often a fault was tried and how often it happened. */
export interface FaultCount {
  readonly name: string;
  tried: number;
  happened: number;
}

/** What came of a run. */
export interface ChaosReport {
  readonly faults: readonly FaultCount[];
  readonly verdicts: readonly NamedVerdict[];
}

/** What a run is made of. */
export interface ChaosPlan extends ChaosCluster, Pick<WorkloadContext, 'roundMsMin'> {
  readonly workloads: readonly WorkloadKind[];
  /** Injected in this order, over and over. */
  readonly faults: readonly Fault[];
  readonly durationMs: number;
  /** Longest time that all of it may take, which is judged; absent: any. */
  readonly limitMs?: number;
  readonly rng: Rng;
  /** A stream of random numbers of its own at each call. */
  readonly fork: () => Rng;
  /** Told of each fault. */
  readonly onFault: (name: string, happening: Happening) => void;
}

/** Runs and judges. Every fault is injected at least once, however long that takes. */
export async function runChaos(plan: ChaosPlan): Promise<ChaosReport> {
  const { cluster, kafkaAddresses, fork, limitMs, roundMsMin } = plan;
  const startMs = performance.now();
  const stalls = new StallMeter();
  const context = { client: () => new MemberClient(cluster.urls, fork()), rng: fork, roundMsMin };
  const workloads: Workload[] = [];
  const surroundings = { urls: cluster.urls, kafkaAddresses, earlier: workloads };
  for (const kind of plan.workloads) workloads.push(kind.make(context, surroundings));
  for (const workload of workloads) await workload.prepare();
  const ended = new AbortController();
  const runs = Promise.all(workloads.map((workload) => workload.run(ended.signal)));
  // A workload that fails ends the run; its error is thrown below, once no fault is under way.
  runs.catch(() => ended.abort());
  const { faults, seen } = await injectFaults(plan, ended.signal).finally(() => ended.abort());
  await runs;
  await cluster.healthy();
  const settled = await Promise.allSettled(workloads.map((workload) => workload.settle()));
  const client = context.client();
  const contents = await readContents(
    client,
    workloads.flatMap(({ reads }) => reads),
  );
  client.close();
  const verdicts: NamedVerdict[] = [];
  for (const [i, result] of settled.entries()) {
    if (result.status === 'fulfilled') verdicts.push(...(await workloads[i]!.judge(contents)));
    else verdicts.push(unsettled(plan.workloads[i]!, result.reason as Error));
  }
  if (plan.faults.some(({ isWatched }) => isWatched)) {
    verdicts.push({ checker: 'served (gap, retries)', ...checkAvailability(seen) });
  }
  const endMs = performance.now();
  stalls.close();
  if (limitMs !== undefined) {
    const tookMs = endMs - startMs - stalls.stalledMs(startMs, endMs);
    verdicts.push({ checker: 'time', ...checkRunTime(tookMs, limitMs) });
  }
  return { faults, verdicts };
}

function unsettled({ name }: WorkloadKind, { message, cause }: Error): NamedVerdict {
  const details = cause instanceof Error ? [message, cause.message] : [message];
  return { checker: `${name}: recovery`, status: 'FAIL', checked: 1, details };
}

interface Injected {
  readonly faults: readonly FaultCount[];
  /** What clients saw during faults that are watched. */
  readonly seen: readonly Availability[];
}

async function injectFaults(plan: ChaosPlan, signal: AbortSignal): Promise<Injected> {
  const { cluster, faults, durationMs, rng, onFault } = plan;
  const counts = faults.map(({ name }): FaultCount => ({ name, tried: 0, happened: 0 }));
  const seen: Availability[] = [];
  const endAt = performance.now() + durationMs;
  for (let i = 0; i < faults.length || performance.now() < endAt; i += 1) {
    if (signal.aborted) break;
    const position = i % faults.length;
    const fault = faults[position]!;
    const count = counts[position]!;
    for (let tries = 0; tries < TRIES_MAX && !signal.aborted; tries += 1) {
      await sleep(PAUSE_MS + randomBelow(rng, PAUSE_MS));
      const happening = await fault.inject(cluster, rng);
      count.tried += 1;
      if (happening.happened) count.happened += 1;
      if (happening.availability !== undefined) seen.push(happening.availability);
      onFault(fault.name, happening);
      await cluster.healthy();
      if (happening.happened) break;
    }
  }
  return { faults: counts, seen };
}

/** Red unless every verdict is PASS and every fault happened. */
export function isGreen({ faults, verdicts }: ChaosReport): boolean {
  const isJudged = verdicts.length > 0 && verdicts.every(({ status }) => status === 'PASS');
  return isJudged && faults.every(({ happened }) => happened > 0);
}
