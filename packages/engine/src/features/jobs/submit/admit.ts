// Decides which jobs of a submit can be stored, before the first effect.

import { utf8Size } from '@queen-ts/base';
import type {
  JobItem,
  JobsCommand,
  JobsOutcome,
  Refused,
  TransactionCommand,
} from '@queen-ts/protocol';
import { JOB_LIMITS, mintedJobId, SEALING, shown } from '@queen-ts/protocol';
import { refusePaused } from '../../../messaging/push/paused.ts';
import type { ItemError } from '../../../messaging/push/push-plan.ts';
import { encryptionRequired, missingKey } from '../../../messaging/push/sealing.ts';
import { refuseOverQueueLimit } from '../../../messaging/queues/create.ts';
import { commitAlone } from '../../../messaging/transaction/riders.ts';
import { APPEND_BYTES, LANE_APPEND_BYTES, newQueueCost } from '../../../state/cost.ts';
import type { PartitionAddress, PreparedRider } from '../../../state/feature-types.ts';
import { PARTITIONS_FULL, noNumberLeft } from '../../../state/numbers.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { QueueState } from '../../../state/queue-state.ts';
import type { GrowthPart } from '../../../state/state-budget.ts';
import { OBJECT_BYTES } from '../../../state/tenancy/object-bytes.ts';
import { WORK, flowWork, partitionWork } from '../../../state/work.ts';
import { refuseDemandOverQuota } from '../../quotas/enforce.ts';
import { refuseBeyondHorizon, refuseKvGrowth } from '../../quotas/feature-limits.ts';
import { queueHolder } from '../../quotas/holders.ts';
import { jobNotFound, plannedJob } from '../access.ts';
import { plainJobRow } from '../../../migrations/job-adoption/index.ts';
import { mayBeEnding } from '../catch-up.ts';
import { INLINE_BYTES_MAX } from '../records/data.ts';
import { jobIdsOfPush, refuseRememberedId } from './message.ts';
import { rowNamed } from '../places.ts';
import type { Job } from '../records/record.ts';
import { JOB_BYTES, SHORT_RESULT_BYTES } from '../records/size.ts';
import { Jobs } from '../records/state.ts';
import { Submitter, jobOfAlias } from './names.ts';
import { Submission } from './submit.ts';
import type { Found } from './submit.ts';
import { bindingTask, refuseForTask, withDebounce } from './task-rules.ts';

/** What a side row takes beside its tenant and value. */
const SIDE_BYTES = 48;

/** What a dependency takes in its job's list beside its id, and what a key takes in its index. */
const LISTED_BYTES = 22;
const KEY_BYTES = 64;

/** How many pages of the archive the dependencies and repeated ids of one request may lie in. One job always fits. */
const PAGE_READS_MAX = JOB_LIMITS.dependencies + 100;

const TOO_MANY_READS: ItemError = {
  code: 'too_large',
  message:
    'the jobs of this request repeat or depend on too many jobs that ended long ago: split it',
};

/** Plans `POST /jobs`, whose items fail each by itself. */
export function planJobs(context: PlanContext, command: JobsCommand): JobsOutcome | Refused {
  const decision = prepareJobs(context, command);
  return decision.kind === 'refused' ? decision : commitAlone(context, decision);
}

/**
 * Decides a submit. In a transaction or a step, the refusal of one item is that of all.
 * @param rank that of a step; see `Growth.rank`.
 */
export function prepareJobs(
  context: PlanContext,
  sent: JobsCommand,
  transaction?: TransactionCommand,
  rank?: number,
): PreparedRider<JobsOutcome> | Refused {
  const command = withDebounce(context, sent);
  const admission = new Admission(context, command, transaction);
  const { isAtomic } = admission;
  const ids = command.items.map((item, i) => item.id ?? mintedJobId(command.idBase, i));
  const refused: JobsOutcome['refused'][number][] = [];
  for (const [position, item] of command.items.entries()) {
    const refusal = admission.add(position, item, ids[position]!);
    if (refusal === undefined) continue;
    if (refusal === TOO_MANY_READS) return { kind: 'refused', ...TOO_MANY_READS };
    admission.refusedIds.add(ids[position]!);
    const { code, message } = refusal;
    if (isAtomic || code === 'encryption_required')
      return {
        kind: 'refused',
        code,
        message: `${command.calls ? 'children' : 'jobs'}[${position}]: ${message}`,
      };
    refused.push({ position, code, error: message });
  }
  const { growthBytes, bytes, work, partitions } = admission;
  return (
    refusePaused(context) ??
    admission.refusal(rank) ?? {
      kind: 'prepared',
      growthBytes: growthBytes + admission.promisedBytes,
      growthParts: () => admission.growthParts(),
      cost: { bytes: bytes + growthBytes, work },
      partitions: [...partitions.values()],
      commit() {
        const submission = new Submission(context, command, admission);
        const mayExist = isAtomic || admission.hasRepeats;
        const skipped = new Set(refused.map(({ position }) => position));
        for (const [position, id] of ids.entries())
          if (!skipped.has(position))
            submission.add(position, id, admission.found.get(position), mayExist);
        submission.flush();
        refused.push(...submission.refused);
        return { kind: 'jobs', idBase: command.idBase, found: submission.found, refused };
      },
    }
  );
}

function mayBeHeld({ delayUs, dependsOn, followUp }: JobItem): boolean {
  return delayUs + dependsOn.length > 0 || followUp === true;
}

/** Only its definition knows the partition of a job, and the default one could put that job out of order. */
function refuseOrdered(item: JobItem, queue: QueueState | undefined): ItemError | undefined {
  const group = queue?.groupByName(item.group ?? '');
  if (group?.isPopMode && group.consumption.drain === undefined) return undefined;
  if (group === undefined)
    return { code: 'queue_not_found', message: `no worker has used ${shown(item.queue)} yet` };
  const message = `the task ${shown(item.queue)} is ordered: pass the partition that its definition gives, or else "Default"`;
  return { code: 'bad_request', message };
}

/** Sums up what the items need. */
class Admission {
  growthBytes = 0;
  bytes = 0;
  work = 0;
  /** The partitions that do not exist yet. */
  readonly partitions = new Map<string, PartitionAddress>();
  /** By position. */
  readonly found = new Map<number, Found>();
  /** By position: the dependencies that do not exist for the caller, of the jobs that fail for that. */
  readonly missing = new Map<number, ReadonlySet<string>>();
  readonly refusedIds = new Set<string>();
  readonly submitter: Submitter;
  readonly isAtomic: boolean;
  /** Whether an item has the id of an earlier one, or of a dependency. */
  hasRepeats = false;
  /** What the new jobs keep in the log. */
  #loggedBytes = 0;
  readonly #transaction: TransactionCommand | undefined;
  /** The transaction ids of jobs that the transaction's push has too. */
  readonly #pushedIds: ReadonlySet<string>;
  readonly #newQueues = new Set<string>();
  readonly #ids = new Set<string>();
  readonly #context: PlanContext;
  readonly #subBytes: number;
  /** The new jobs, each with its part of `growthBytes`. */
  readonly #rows: (readonly [JobItem, number])[] = [];
  /** The part of the items that find the job of their key, and store only their transaction id. */
  #aliasBytes = 0;
  /** The items, until the first new job with dependencies has gathered those of all. */
  #ungathered: readonly JobItem[] | undefined;

  constructor(
    context: PlanContext,
    { producerSub, calls, items }: JobsCommand,
    transaction?: TransactionCommand,
  ) {
    this.submitter = new Submitter(context.scope);
    this.isAtomic = (transaction ?? calls) !== undefined;
    this.#transaction = transaction;
    this.#pushedIds = jobIdsOfPush(transaction?.push);
    this.#context = context;
    this.#ungathered = items;
    this.#subBytes = utf8Size(producerSub ?? '');
  }

  add(position: number, item: JobItem, id: string): ItemError | undefined {
    const { state, scope } = this.#context;
    const isTaken =
      state.feature(Jobs).serialOf(scope.tenant, id) !== 0 ||
      plainJobRow(state, scope.tenant, id) !== undefined;
    const repeated = isTaken ? plannedJob(this.#context, id) : jobOfAlias(scope, item);
    if (isTaken && (repeated === undefined || !this.submitter.repeats(repeated, item)))
      return { code: 'bad_request', message: `the id ${shown(id)} is taken: choose another` };
    const job = repeated ?? this.#lastingJobOfKey(item);
    if (job !== undefined) {
      this.found.set(position, { job, isByKey: job !== repeated });
      if (job !== repeated && item.transactionId !== undefined) {
        this.#aliasBytes += SIDE_BYTES + scope.tenant.length;
        this.growthBytes += SIDE_BYTES + scope.tenant.length;
      }
    } else if (this.#transaction && this.#pushedIds.has(id)) {
      const message = `a push of this transaction has the transaction id of job ${shown(id)}: choose another`;
      return { code: 'bad_request', message };
    } else {
      const queue = scope.queueNamed(item.queue);
      // The push of any other job finds a duplicate in time, without a second look-up.
      const checksId = this.isAtomic || mayBeHeld(item);
      const task = bindingTask(this.#context, item);
      const refusal =
        (checksId ? refuseRememberedId(this.#context, item, id) : undefined) ??
        this.#refuseWait(position, item) ??
        (task && refuseForTask(task, item)) ??
        (task?.ordered === false ? undefined : item.ifIndependent && refuseOrdered(item, queue)) ??
        this.#refuseQueue(item, queue) ??
        this.#reserve(item, queue);
      if (refusal !== undefined) return refusal;
      this.#count(item, id, queue);
    }
    const known = this.#ids.size;
    if (this.#ids.add(id).size === known) this.hasRepeats = true;
    if (this.refusedIds.size > 0) this.refusedIds.delete(id);
    return undefined;
  }

  /** The open job with an item's key, unless the rest of the transaction or background work may end it first. */
  #lastingJobOfKey(item: JobItem): Job | undefined {
    const { acks = [], settles = [], riders = [] } = this.#transaction ?? {};
    const job =
      acks.length + settles.length === 0 && riders.length <= 1 && !item.followUp
        ? this.submitter.jobOfKey(item)
        : undefined;
    return job !== undefined && !mayBeEnding(this.#context.state, job) ? job : undefined;
  }

  /** A submit that only repeats earlier ones always passes. */
  refusal(rank: number | undefined): Refused | undefined {
    if (this.growthBytes === 0) return undefined;
    const context = this.#context;
    const { entryBytesMax } = context.limits;
    if (this.bytes > entryBytesMax) {
      const message = `the jobs of one request may total at most ${entryBytesMax} bytes: split it`;
      return { kind: 'refused', code: 'too_large', message };
    }
    const bytes = this.bytes + this.growthBytes + this.partitions.size * OBJECT_BYTES.PARTITION;
    return (
      refuseDemandOverQuota(context, { queues: this.#newQueues, bytes }, rank) ??
      refuseKvGrowth(context, {
        rows: this.#rows.length,
        bytes: this.growthBytes + this.#loggedBytes,
        isFinishing: rank !== undefined,
        rank,
      })
    );
  }

  /** The room for the results of the new jobs. */
  get promisedBytes(): number {
    return this.#rows.length * SHORT_RESULT_BYTES;
  }

  /** An item that finds the job of its key stores only its transaction id, which counts for no queue. */
  growthParts(): GrowthPart[] {
    const { scope } = this.#context;
    const keys = new Set<string | undefined>();
    const parts = this.#rows.map(([item, bytes]) => {
      const { key, transactionId } = item;
      const isAlias =
        key && transactionId !== undefined && (keys.has(key) || this.submitter.jobOfKey(item));
      keys.add(key);
      const holder = isAlias ? undefined : queueHolder(scope, item.queue);
      return { holder, bytes: bytes + SHORT_RESULT_BYTES };
    });
    return [...parts, { holder: undefined, bytes: this.#aliasBytes }];
  }

  /** Whether an earlier item has this id, or the caller may see such a job. That of a refused item is another's. */
  #knows(id: string): boolean {
    if (this.refusedIds.has(id)) return false;
    if (!this.#ids.has(id) && plannedJob(this.#context, id) !== undefined) this.#ids.add(id);
    return this.#ids.has(id);
  }

  #refuseWait(
    position: number,
    { dependsOn, delayUs, missingDependency }: JobItem,
  ): ItemError | undefined {
    if (dependsOn.length > 0 && this.#ungathered !== undefined) {
      const { state, scope } = this.#context;
      const ids = new Set(this.#ungathered.flatMap((it) => it.dependsOn.concat(it.id ?? [])));
      this.#ungathered = undefined;
      if (!state.feature(Jobs).archive.gather(scope.tenant, ids, PAGE_READS_MAX))
        return TOO_MANY_READS;
    }
    const missing = dependsOn.filter((id) => !this.#knows(id));
    if (missing.length > 0) this.missing.set(position, new Set(missing));
    // The caller may send a refused item again, so its dependants must not fail.
    const unknown = missing.find((id) => missingDependency !== 'fail' || this.refusedIds.has(id));
    if (unknown === undefined)
      return delayUs === 0 ? undefined : refuseBeyondHorizon(this.#context, delayUs);
    const { code, message } = jobNotFound(unknown);
    return { code, message: `dependsOn: ${message}` };
  }

  #refuseQueue(
    { queue: name, sealing }: JobItem,
    queue: QueueState | undefined,
  ): ItemError | undefined {
    if (queue === undefined)
      return this.#newQueues.has(name)
        ? undefined
        : refuseOverQueueLimit(this.#context, name, this.#newQueues.size);
    if (queue.isReader || queue.isHidden)
      return {
        code: 'reading_queue',
        message: `queue "${name}" reads other queues: submit to one of its sources`,
      };
    return queue.options.encryptionEnabled && sealing === SEALING.NONE
      ? encryptionRequired(name)
      : missingKey(queue, sealing);
  }

  #reserve(item: JobItem, queue: QueueState | undefined): ItemError | undefined {
    const context = this.#context;
    if (rowNamed(context.state, queue, item.partition) !== 0) return undefined;
    const address = JSON.stringify([item.queue, item.partition]);
    if (context.spent.partition) return noNumberLeft('partition');
    if (!this.partitions.has(address) && this.partitions.size >= context.partitionRoom)
      return PARTITIONS_FULL;
    this.partitions.set(address, item);
    if (queue === undefined) this.#newQueues.add(item.queue);
    return undefined;
  }

  #count(item: JobItem, id: string, queue: QueueState | undefined): void {
    const { dependsOn, group = '', key = '' } = item;
    const { tenant } = this.#context.scope;
    const names =
      id.length +
      tenant.length +
      utf8Size(item.queue) +
      utf8Size(item.partition) +
      utf8Size(group) +
      utf8Size(key);
    const message = names + this.#subBytes + item.headers.length + item.payload.length;
    const sideBytes = SIDE_BYTES + tenant.length;
    const before = this.growthBytes;
    this.bytes +=
      message +
      APPEND_BYTES +
      (queue === undefined ? newQueueCost(item.queue).bytes : 0) +
      (queue?.laneCount ? LANE_APPEND_BYTES : 0);
    this.work +=
      (queue === undefined ? WORK.NEW_QUEUE : partitionWork(queue) + flowWork(queue)) +
      dependsOn.length * WORK.ROW;
    this.growthBytes +=
      JOB_BYTES +
      names +
      (key === '' ? 0 : KEY_BYTES) +
      (item.transactionId === undefined ? 0 : sideBytes);
    if (mayBeHeld(item)) this.growthBytes += 3 * sideBytes + this.#inMemory(message);
    const listBytes = dependsOn.reduce((sum, it) => sum + it.length + LISTED_BYTES, 0);
    this.bytes += listBytes;
    this.growthBytes += dependsOn.length * (sideBytes - LISTED_BYTES) + this.#inMemory(listBytes);
    this.#rows.push([item, this.growthBytes - before]);
  }

  /** What data of this size takes in memory. It counts the rest for the log. */
  #inMemory(bytes: number): number {
    const kept = Math.min(bytes, INLINE_BYTES_MAX);
    this.#loggedBytes += bytes - kept;
    return kept;
  }
}
