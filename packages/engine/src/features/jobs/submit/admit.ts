// Decides which jobs of a submit can be stored, before the first effect.

import { utf8Size } from '@queen-ts/base';
import type { Refused } from '@queen-ts/protocol';
import { SEALING, shown } from '@queen-ts/protocol';
import type { JobItem, JobsCommand, JobsOutcome } from '@queen-ts/protocol/internal';
import { mintedJobId } from '@queen-ts/protocol/internal';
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
import { WORK, partitionWork } from '../../../state/work.ts';
import { refuseDemandOverQuota } from '../../quotas/enforce.ts';
import { refuseBeyondHorizon, refuseKvGrowth } from '../../quotas/feature-limits.ts';
import { queueHolder } from '../../quotas/holders.ts';
import { jobNotFound, plannedJob } from '../access.ts';
import { plainJobRow } from '../../../legacy/job-adoption/index.ts';
import { refuseRememberedId } from './message.ts';
import { rowNamed } from '../places.ts';
import type { Job } from '../records/record.ts';
import { SHORT_RESULT_BYTES } from '../records/size.ts';
import { Jobs } from '../records/state.ts';
import { Submission, jobOfAlias, jobOfKey } from './submit.ts';
import { JOB_BYTES } from '../records/write.ts';

/** What a side row takes beside its tenant and value. */
const SIDE_BYTES = 48;

/** Plans `POST /jobs`, whose items fail each by itself. */
export function planJobs(context: PlanContext, command: JobsCommand): JobsOutcome | Refused {
  const decision = prepareJobs(context, command, false);
  return decision.kind === 'refused' ? decision : commitAlone(context, decision);
}

/** Decides a submit. If it `isAtomic`, the refusal of one item is that of all. */
export function prepareJobs(
  context: PlanContext,
  command: JobsCommand,
  isAtomic = true,
): PreparedRider<JobsOutcome> | Refused {
  const admission = new Admission(context, command);
  const ids = command.items.map((item, i) => item.id ?? mintedJobId(command.idBase, i));
  const refused: JobsOutcome['refused'][number][] = [];
  for (const [position, item] of command.items.entries()) {
    const refusal = admission.add(position, item, ids[position]!, isAtomic);
    if (refusal === undefined) continue;
    const { code, message } = refusal;
    if (isAtomic || code === 'encryption_required')
      return { kind: 'refused', code, message: `jobs[${position}]: ${message}` };
    refused.push({ position, code, error: message });
  }
  const { growthBytes, bytes, work, partitions } = admission;
  return (
    refusePaused(context) ??
    admission.refusal() ?? {
      kind: 'prepared',
      growthBytes: growthBytes + admission.promisedBytes,
      growthParts: () => admission.growthParts(),
      cost: { bytes: bytes + growthBytes, work },
      partitions: [...partitions.values()],
      commit() {
        const submission = new Submission(context, command);
        const skipped = new Set(refused.map(({ position }) => position));
        for (const [position, id] of ids.entries())
          if (!skipped.has(position)) submission.add(position, id, admission.repeats.get(position));
        submission.flush();
        refused.push(...submission.refused);
        return { kind: 'jobs', idBase: command.idBase, found: submission.found, refused };
      },
    }
  );
}

/** Sums up what the items need. */
class Admission {
  growthBytes = 0;
  bytes = 0;
  work = 0;
  /** The partitions that do not exist yet. */
  readonly partitions = new Map<string, PartitionAddress>();
  /** The jobs that items repeat, by position. */
  readonly repeats = new Map<number, Job>();
  readonly #newQueues = new Set<string>();
  readonly #ids = new Set<string>();
  readonly #context: PlanContext;
  readonly #subBytes: number;
  /** The new jobs, each with its part of `growthBytes`. */
  readonly #rows: (readonly [JobItem, number])[] = [];

  constructor(context: PlanContext, { producerSub }: JobsCommand) {
    this.#context = context;
    this.#subBytes = utf8Size(producerSub ?? '');
  }

  add(position: number, item: JobItem, id: string, isAtomic: boolean): ItemError | undefined {
    const { state, scope } = this.#context;
    const isTaken =
      state.feature(Jobs).serialOf(scope.tenant, id) !== 0 ||
      plainJobRow(state, scope.tenant, id) !== undefined;
    const repeated = isTaken ? plannedJob(this.#context, id) : jobOfAlias(scope, item);
    if (repeated !== undefined) this.repeats.set(position, repeated);
    else if (isTaken)
      return { code: 'bad_request', message: `the id ${shown(id)} is taken: choose another` };
    else {
      const queue = scope.queueNamed(item.queue);
      // The push of any other job finds a duplicate in time, without a second look-up.
      const checksId = isAtomic || item.delayUs + item.dependsOn.length > 0;
      const refusal =
        (checksId ? refuseRememberedId(this.#context, item, id) : undefined) ??
        this.#refuseWait(item) ??
        this.#refuseQueue(item, queue) ??
        this.#reserve(item, queue);
      if (refusal !== undefined) return refusal;
      this.#count(item, id, queue);
    }
    this.#ids.add(id);
    return undefined;
  }

  /** A submit that only repeats earlier ones always passes. */
  refusal(): Refused | undefined {
    if (this.#rows.length === 0) return undefined;
    const context = this.#context;
    const { entryBytesMax } = context.limits;
    if (this.bytes > entryBytesMax) {
      const message = `the jobs of one request may total at most ${entryBytesMax} bytes: split it`;
      return { kind: 'refused', code: 'too_large', message };
    }
    const bytes = this.bytes + this.growthBytes + this.partitions.size * OBJECT_BYTES.PARTITION;
    return (
      refuseDemandOverQuota(context, { queues: this.#newQueues, bytes }) ??
      refuseKvGrowth(context, { rows: this.#rows.length, bytes: this.growthBytes })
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
    return this.#rows.map(([item, bytes]) => {
      const { key, transactionId } = item;
      const isAlias =
        key && transactionId !== undefined && (keys.has(key) || jobOfKey(scope, item));
      keys.add(key);
      const holder = isAlias ? undefined : queueHolder(scope, item.queue);
      return { holder, bytes: bytes + SHORT_RESULT_BYTES };
    });
  }

  /** Whether an earlier item has this id, or the caller may see such a job. */
  #knows(id: string): boolean {
    if (!this.#ids.has(id) && plannedJob(this.#context, id) !== undefined) this.#ids.add(id);
    return this.#ids.has(id);
  }

  #refuseWait({ dependsOn, delayUs }: JobItem): ItemError | undefined {
    const unknown = dependsOn.find((id) => !this.#knows(id));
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
      2 * (id.length + tenant.length) +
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
      (queue === undefined ? WORK.NEW_QUEUE : partitionWork(queue)) + dependsOn.length * WORK.ROW;
    this.growthBytes +=
      JOB_BYTES +
      names +
      (key === '' ? 0 : SIDE_BYTES) +
      (item.transactionId === undefined ? 0 : sideBytes);
    if (item.delayUs + dependsOn.length > 0) this.growthBytes += 3 * sideBytes + message;
    for (const dependency of dependsOn) this.growthBytes += sideBytes + dependency.length;
    this.#rows.push([item, this.growthBytes - before]);
  }
}
