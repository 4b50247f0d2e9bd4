// Makes a broker match configuration files. A setting that an object leaves out returns to its default. An object that
// the files leave out is not touched.

import { QueenError } from '@queen-ts/client';
import type { Queen } from '@queen-ts/client';
import { findQueue } from '../commands/lookups.ts';
import { lineError, sourceOf } from '../input/lines.ts';
import { checkValues } from './changes.ts';
import type { Connections, Plan } from './changes.ts';
import { fetchDeclarations, planEphemeral } from './ephemeral.ts';
import type { Declarations } from './ephemeral.ts';
import { planGroup } from './groups.ts';
import { planKey } from './keys.ts';
import { readManifests } from './manifest.ts';
import type { Manifest, QueueManifest } from './manifest.ts';
import { fetchPools, planPool } from './pools.ts';
import type { Pools } from './pools.ts';
import { planQueue } from './queues.ts';
import { fetchQuotas, planQuota } from './quotas.ts';
import type { TenantQuotas } from './quotas.ts';
import { planSchedule } from './schedules.ts';

/** What happened to one object, or would. */
export interface Applied {
  readonly queue?: string;
  readonly group?: string;
  readonly pool?: string;
  readonly schedule?: string;
  readonly ephemeral?: string;
  readonly key?: string;
  /** The tenant. */
  readonly quota?: string;
  readonly result: 'created' | 'configured' | 'unchanged';
  readonly changes: readonly string[];
}

/** Checks all objects, and then applies them in order. A refusal names the line of its object. */
export async function* applyAll(
  queen: Queen,
  inFiles: readonly Manifest[],
  { isDryRun = false, force = false, onRemark = (_remark: string): void => {} } = {},
): AsyncGenerator<Applied> {
  const manifests = sourcesFirst(inFiles);
  const queues = new Set(manifests.flatMap(({ kind, name }) => (kind === 'queue' ? name : [])));
  for (const it of manifests) {
    const needed = it.kind === 'group' ? [it] : it.kind === 'queue' ? (it.reads?.from ?? []) : [];
    for (const { queue } of needed) {
      if (queues.has(queue) || (await findQueue(queen, queue)) !== undefined) continue;
      // A reading queue may go on waiting for a source that was deleted.
      const route = it.kind === 'queue' ? (await findQueue(queen, it.name))?.route : undefined;
      if (route?.from.some((source) => source.queue === queue)) continue;
      throw lineError(it.source, it.line, `there is no queue "${queue}": add it to the file`);
    }
  }
  await refuseNoticeCycles(
    queen,
    manifests.filter((it) => it.kind === 'queue'),
  );
  const plans: Plan[] = [];
  const planOf = plannerOf(queen, force);
  for (const it of manifests) {
    const plan = await atLine(it, planOf(it));
    if (plan.isNew || plan.changes.length > 0) {
      await atLine(it, plan.check());
    }
    plans.push(plan);
  }
  const connections = connectionsOf(plans);
  if (connections.length > 0) await checkValues(queen, { connections });
  for (const [i, it] of manifests.entries()) {
    const { isNew, changes, remarks = [], execute } = plans[i]!;
    const result = isNew ? 'created' : changes.length > 0 ? 'configured' : 'unchanged';
    if (!isDryRun && result !== 'unchanged') await atLine(it, execute());
    for (const remark of remarks) onRemark(remark);
    yield { ...('queue' in it && { queue: it.queue }), [it.kind]: it.name, result, changes };
  }
}

/** Applies files, for the test broker. */
export async function applyFiles(queen: Queen, paths: readonly string[]): Promise<void> {
  const manifests = await readManifests(
    paths.map((path) => sourceOf({ readInput: () => [] }, path)),
  );
  for await (const _ of applyAll(queen, manifests));
}

/** The changes that can make another one fail: those of queues with routes, readers or notices. */
function connectionsOf(plans: readonly Plan[]): Connections[] {
  const sources = new Set(plans.flatMap((it) => it.connections?.from ?? []).map((it) => it.queue));
  return plans.flatMap(({ isNew, changes, connections: it, wasConnected = false }) => {
    if (it === undefined || (!isNew && changes.length === 0)) return [];
    return wasConnected || it.from || it.deadLetterNoticeQueue || sources.has(it.queue) ? [it] : [];
  });
}

/** Follows each queue's notices through the queues as they will be when its turn comes. */
async function refuseNoticeCycles(
  queen: Queen,
  queues: readonly (Manifest & QueueManifest)[],
): Promise<void> {
  const applied = new Map<string, QueueManifest>();
  for (const queue of queues) {
    const { name, source, line } = queue;
    const seen = new Set<string>();
    let next = queue.options.deadLetterNoticeQueue;
    while (next && !seen.has(next)) {
      if (next === name)
        throw lineError(
          source,
          line,
          `deadLetterNoticeQueue would lead notices back to "${name}": name another queue`,
        );
      seen.add(next);
      next = (applied.get(next) ?? (await findQueue(queen, next)))?.options.deadLetterNoticeQueue;
    }
    applied.set(name, queue);
  }
}

/** Returns a function that compares one object with the broker. It reads each listing once. */
function plannerOf(queen: Queen, force: boolean): (manifest: Manifest) => Promise<Plan> {
  let declarations: Declarations | undefined;
  let pools: Pools | undefined;
  let quotas: TenantQuotas | undefined;
  const newKeyNames = new Map<string, string>();
  return async ({ source, line, ...it }) => {
    switch (it.kind) {
      case 'queue':
        return planQueue(queen, { ...it, source, line }, force);
      case 'group':
        return planGroup(queen, it);
      case 'pool':
        return planPool(queen, { ...it, source, line }, (pools ??= await fetchPools(queen)));
      case 'schedule':
        return planSchedule(queen, it);
      case 'ephemeral':
        return planEphemeral(queen, it, (declarations ??= await fetchDeclarations(queen)));
      case 'key':
        return planKey(queen, it, newKeyNames);
      case 'quota':
        return planQuota(queen, it, (quotas ??= await fetchQuotas(queen)));
    }
  };
}

async function atLine<T>({ source, line }: Manifest, request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    const isRefused =
      error instanceof QueenError &&
      ([400, 409, 413, 422].includes(error.status ?? 0) || error.code === 'invalid_argument');
    throw isRefused ? lineError(source, line, error.message) : error;
  }
}

/** Moves each queue behind the queues that it reads. */
function sourcesFirst(manifests: readonly Manifest[]): Manifest[] {
  const queues = new Map(manifests.filter((it) => it.kind === 'queue').map((it) => [it.name, it]));
  const ordered = new Set<Manifest>();
  const add = (it: Manifest, readers: readonly Manifest[]): void => {
    if (ordered.has(it)) return;
    if (readers.includes(it))
      throw lineError(it.source, it.line, `queue "${it.name}" would read itself`);
    for (const { queue } of (it as QueueManifest).reads?.from ?? [])
      if (queues.has(queue)) add(queues.get(queue)!, [...readers, it]);
    ordered.add(it);
  };
  for (const it of manifests) add(it, []);
  return [...ordered];
}
