// Finds the job that an id, a transaction id or a key names. A name that a caller with limited grants has chosen never
// answers another caller's submit, unless that is to the same partition.

import { allows, DEFAULT_PARTITION, isDefaultPartition, TASK_GROUP } from '@queen-ts/protocol';
import type { JobItem } from '@queen-ts/protocol';
import { oldMergedKey } from '../../../migrations/merged-ids/index.ts';
import type { Scope } from '../../../state/tenancy/scope.ts';
import { chargeWork } from '../../../state/work.ts';
import { mayUseJob } from '../access.ts';
import { SIDE, hashOfNames, lastNumber, sideKey } from '../records/keys.ts';
import { JOB_FLAG } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';

/** Records from before cluster version 7 do not tell submitters apart, so a caller may have to pass those of others. */
const SEARCHED_MAX = 64;

/** The numbers of the `ALIAS` row for an item's transaction id. */
export function aliasOf(
  { state, tenant }: Scope,
  { queue, partition, transactionId, isUnplaced }: JobItem,
): Job['alias'] {
  if (transactionId === undefined) return undefined;
  // A repeat that names no partition may have another priority or parent.
  const shared = isUnplaced || isDefaultPartition(partition) ? DEFAULT_PARTITION : partition;
  return hashOfNames(state, tenant, queue, shared, transactionId);
}

/** Undefined unless a repeat of the item can be recognised only by its id. */
export function mergedKey(scope: Scope, item: JobItem): Uint8Array | undefined {
  const { state, tenant } = scope;
  const { queue, partition, id, followUp, transactionId } = item;
  if (!followUp || id === undefined || transactionId !== undefined) return undefined;
  const hashes = hashOfNames(state, tenant, queue, partition, id);
  return sideKey(tenant, SIDE.MERGED, scope.queueNamed(queue)?.number ?? 0, ...hashes);
}

/** The job that an earlier submit to the partition got for this transaction id, or for this follow-up's id. */
export function jobOfAlias(scope: Scope, item: JobItem): Job | undefined {
  const alias = aliasOf(scope, item);
  const key = alias ? sideKey(scope.tenant, SIDE.ALIAS, ...alias) : mergedKey(scope, item);
  if (key === undefined) return undefined;
  const jobs = scope.state.feature(Jobs);
  const row = jobs.side.get(key) ?? (alias ? undefined : jobs.side.get(oldMergedKey(scope, item)));
  const job = row
    ? jobs.get(lastNumber(row.value))
    : alias && jobs.archive.withAlias(scope.tenant, alias);
  return job !== undefined && job.state !== 'erased' && mayUseJob(scope, job, 'see')
    ? job
    : undefined;
}

/** The caller of a submit. */
export class Submitter {
  /** See `Job.submitter`. */
  readonly hash: number;
  readonly #scope: Scope;

  constructor(scope: Scope) {
    const { state, tenant, grants, narrowing } = scope;
    const name = narrowing?.id ?? grants?.join('\n');
    this.hash = name === undefined ? 0 : hashOfNames(state, tenant, 'submitter', name)[0];
    this.#scope = scope;
  }

  /** `CONFINED` if the caller may submit only to some partitions of a queue, or else 0. */
  flagIn(name: string): number {
    const { narrowing } = this.#scope;
    const mayUseAll =
      this.hash === 0 ||
      narrowing === undefined ||
      allows(narrowing.layers, { kind: 'queue', op: 'produce', name, partition: { prefix: '' } });
    return mayUseAll ? 0 : JOB_FLAG.CONFINED;
  }

  /** Whether an item with the id of a job that the caller sees is a repeat of its submit. */
  repeats(job: Job, { queue, partition, group }: JobItem): boolean {
    // Two tasks may both name their jobs after an order.
    if (group === TASK_GROUP && job.queue !== queue) return false;
    if (job.submitter === 0 || job.submitter === this.hash) return true;
    return (
      job.queue === queue && (job.partition === partition || (job.flags & JOB_FLAG.CONFINED) === 0)
    );
  }

  /** The open job with an item's key: in its partition, of this caller, or of a caller that may use every partition. */
  jobOfKey(item: JobItem): Job | undefined {
    if (item.key !== undefined) for (const job of this.jobsOfKey(item)) return job;
    return undefined;
  }

  /** That job, and then the others with the key, such as its follow-up. */
  *jobsOfKey({ queue, partition, key }: JobItem): Generator<Job> {
    const scope = this.#scope;
    const { state, tenant } = scope;
    const jobs = state.feature(Jobs);
    const wanted = {
      tenant,
      queue,
      partition,
      key,
      flags: this.flagIn(queue),
      submitter: this.hash,
    };
    for (const keyScope of new Set([...jobs.lists.keyScopes(wanted), 0])) {
      let left = SEARCHED_MAX;
      for (const serial of jobs.lists.withKey(wanted, keyScope)) {
        const job = jobs.get(serial)!;
        if (mayUseJob(scope, job, 'see')) yield job;
        chargeWork(state, 1);
        if (--left === 0) break;
      }
    }
  }
}
