// Stores admitted jobs. Keys and dependencies are judged here, because the acks of a transaction may have ended
// jobs since its admission.

import { assert, idPlus } from '@queen-ts/base';
import { PUSH_STATUS, SEALING, joinContent } from '@queen-ts/protocol';
import type { JobItem, JobsCommand, JobsOutcome } from '@queen-ts/protocol/internal';
import { planUnchargedPush } from '../../../messaging/push/push.ts';
import { ensureQueue } from '../../../messaging/queues/create.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { firstKeys } from '../../../state/scans.ts';
import type { Scope } from '../../../state/tenancy/scope.ts';
import { mayUseJob } from '../access.ts';
import { withDependencies } from '../dependencies/links.ts';
import { SIDE, hashOfNames, lastNumber, numbersKey, sideKey } from '../records/keys.ts';
import { entryOfJob, holdMessage, idRemembered, pushOfJobs } from './message.ts';
import { JOB_FLAG, newJob } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { changedJob, keepLink, storeJob } from '../records/write.ts';

/** A new job with its item. */
interface Entering {
  readonly position: number;
  readonly item: JobItem;
  readonly job: Job;
}

function aliasKey(
  { state, tenant }: Scope,
  { queue, partition, transactionId }: JobItem,
): Uint8Array {
  return sideKey(
    tenant,
    SIDE.ALIAS,
    ...hashOfNames(state, tenant, queue, partition, transactionId!),
  );
}

/** The job that an earlier submit to the partition got for this transaction id. */
export function jobOfAlias(scope: Scope, item: JobItem): Job | undefined {
  if (item.transactionId === undefined) return undefined;
  const jobs = scope.state.feature(Jobs);
  const row = jobs.side.get(aliasKey(scope, item));
  const job = row && jobs.get(lastNumber(row.value));
  return job !== undefined && job.state !== 'erased' && mayUseJob(scope, job, 'see')
    ? job
    : undefined;
}

/** The open job with an item's key. Callers that are confined to different partitions do not share keys. */
export function jobOfKey(scope: Scope, { queue, partition, key }: JobItem): Job | undefined {
  if (key === undefined) return undefined;
  const { state, tenant } = scope;
  const jobs = state.feature(Jobs);
  const hash = hashOfNames(state, tenant, queue, key);
  const [entity] = hashOfNames(state, tenant, partition);
  return [numbersKey(...hash, entity), numbersKey(...hash)]
    .flatMap((prefix) => firstKeys(jobs.byKey, prefix, 1))
    .map((it) => jobs.get(lastNumber(it))!)
    .find((job) => mayUseJob(scope, job, 'see'));
}

/** The jobs of one command. Those that can start at once share a push. */
export class Submission {
  readonly found: JobsOutcome['found'][number][] = [];
  readonly refused: JobsOutcome['refused'][number][] = [];
  readonly #context: PlanContext;
  readonly #command: JobsCommand;
  readonly #jobs: Jobs;
  #ready: Entering[] = [];
  /** The ids, keys and transaction ids of `#ready`. An item that names one must find it stored. */
  readonly #names = new Set<string | undefined>();
  /** The jobs that items got in place of their own id, for later items that depend on them. */
  readonly #substitutes = new Map<string, string>();
  #serial: number;

  constructor(context: PlanContext, command: JobsCommand) {
    this.#context = context;
    this.#command = command;
    this.#jobs = context.state.feature(Jobs);
    this.#serial = Math.max(this.#jobs.lastSerial + 1, context.state.nowUs);
  }

  /** @param earlier the job that the item repeated at its admission. */
  add(position: number, id: string, earlier: Job | undefined): void {
    const context = this.#context;
    const { state, scope } = context;
    const item = this.#command.items[position]!;
    const names = [id, item.key, item.transactionId];
    if (item.dependsOn.length > 0 || names.some((it) => this.#names.has(it))) this.flush();
    const repeated = earlier ?? this.#jobs.find(scope.tenant, id) ?? jobOfAlias(scope, item);
    const known = repeated ?? jobOfKey(scope, item);
    if (known !== undefined) {
      this.found.push({ position, id: known.id });
      this.#substitutes.set(id, known.id);
      if (repeated === undefined) this.#alias(item, known);
      return;
    }
    const queue = ensureQueue(context, item.queue);
    let job = newJob(
      { serial: this.#serial++, tenant: scope.tenant, id, submittedUs: state.nowUs },
      item,
    );
    if (item.sealing === SEALING.SEALED) job = { ...job, flags: JOB_FLAG.SEALED };
    if (item.dependsOn.length > 0)
      job = withDependencies(
        context,
        job,
        item.dependsOn.map((it) => this.#substitutes.get(it) ?? it),
      );
    context.quotas.chargeMessages(context, 1);
    if (job.state === 'failed') this.#store(item, job, {});
    else if (job.blockers + item.delayUs > 0) {
      holdMessage(context, job, joinContent(item), this.#command.producerSub);
      const places = [{ queue: queue.number, partition: 0, offset: job.serial }];
      this.#store(item, job, { places, dueUs: item.delayUs && state.nowUs + item.delayUs });
    } else {
      this.#ready.push({ position, item, job });
      for (const name of names) if (name !== undefined) this.#names.add(name);
    }
  }

  /** Appends the messages of the jobs that are ready. */
  flush(): void {
    const [context, ready] = [this.#context, this.#ready];
    if (ready.length === 0) return;
    this.#ready = [];
    this.#names.clear();
    const { idBase, producerSub } = this.#command;
    const messages = ready.map(({ job, item }) => ({ job, content: joinContent(item) }));
    const push = pushOfJobs(context, messages, idPlus(idBase, ready[0]!.position), producerSub);
    const { statuses, offsets, errors } = planUnchargedPush(context, push, {
      ignoresPartitionLimit: true,
    });
    assert(errors === undefined, 'the push of a job failed after it was admitted');
    ready.forEach(({ position, item, job }, i) => {
      if (statuses[i] === PUSH_STATUS.QUEUED)
        return this.#store(item, job, entryOfJob(context, job, offsets[i]!));
      const { code, message } = idRemembered(job.id);
      this.refused.push({ position, code, error: message });
    });
  }

  #store(item: JobItem, job: Job, change: Partial<Job>): void {
    storeJob(
      this.#context,
      undefined,
      this.#jobs.withListing(changedJob(this.#context.state, job, change)),
    );
    this.#alias(item, job);
  }

  #alias(item: JobItem, job: Job): void {
    if (item.transactionId !== undefined)
      keepLink(this.#context, aliasKey(this.#context.scope, item), job);
  }
}
