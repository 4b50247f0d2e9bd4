// Stores admitted jobs. Keys and dependencies are judged here, because the acks of a transaction may have ended
// jobs since its admission.

import { assert, idPlus } from '@queen-ts/base';
import { PUSH_STATUS, SEALING } from '@queen-ts/protocol';
import type { JobItem, JobsCommand, JobsOutcome } from '@queen-ts/protocol';
import { pushOfEnvelopes } from '../../../messaging/envelope/push.ts';
import { planUnchargedPush } from '../../../messaging/push/push.ts';
import { ensureQueue } from '../../../messaging/queues/create.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { Linked } from '../dependencies/links.ts';
import { linkDependencies } from '../dependencies/links.ts';
import { deadlineOf } from '../lifecycle/deadlines.ts';
import type { JobEvent } from '../lifecycle/events.ts';
import { amend } from '../lifecycle/raise.ts';
import { storeJob } from '../lifecycle/store.ts';
import type { Next } from '../lifecycle/transition.ts';
import { transition } from '../lifecycle/transition.ts';
import { submitPlainJob } from '../ranges/plain-jobs.ts';
import { SIDE, numbersKey, sideKey } from '../records/keys.ts';
import { keepLink, setSide } from '../records/side-rows.ts';
import { endByUsOf } from './deadline.ts';
import { NO_FOLLOW_UP, followUp } from './follow-up.ts';
import { envelopeOfJob, eventsOfEntry, holdMessage, idRemembered, outgoingJob } from './message.ts';
import {
  JOB_FLAG,
  flagsWithPriority,
  hasFlag,
  heldPlace,
  isOpenState,
  newJob,
} from '../records/record.ts';
import type { Job, JobDraft } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { CatchUp } from '../catch-up.ts';
import { aliasOf, jobOfAlias, mergedKey } from './names.ts';
import type { Submitter } from './names.ts';
import { lifetimesOf } from './task-rules.ts';

/** How long the repeat of a merged follow-up is recognised. It must not replace a newer payload. */
const MERGED_ID_US = 600_000_000;

const UNLINKED: Linked = { blockers: 0, error: undefined };

/** The job that an item repeats, or that has its key. */
export interface Found {
  readonly job: Job;
  readonly isByKey: boolean;
}

/** What the admission has found out about the caller. */
interface Admitted {
  readonly submitter: Submitter;
  readonly missing: ReadonlyMap<number, ReadonlySet<string>>;
}

/** A new job with its item. */
interface Entering {
  readonly position: number;
  readonly item: JobItem;
  readonly job: JobDraft;
}

/** The jobs of one command. Those that can start at once share a push. */
export class Submission {
  readonly found: JobsOutcome['found'][number][] = [];
  readonly refused: JobsOutcome['refused'][number][] = [];
  readonly #context: PlanContext;
  readonly #command: JobsCommand;
  readonly #jobs: Jobs;
  readonly #submitter: Submitter;
  readonly #missing: Admitted['missing'];
  readonly #catchUp: CatchUp;
  readonly #parent: Job | undefined;
  #ready: Entering[] = [];
  /** The ids, keys and transaction ids of `#ready`. An item that names one must find it stored. */
  readonly #names = new Set<string | undefined>();
  /** The jobs that items got in place of their own id, for later items that depend on them. */
  readonly #substitutes = new Map<string, string>();
  #serial: number;

  constructor(context: PlanContext, command: JobsCommand, { submitter, missing }: Admitted) {
    this.#context = context;
    this.#command = command;
    this.#jobs = context.state.feature(Jobs);
    this.#submitter = submitter;
    this.#missing = missing;
    this.#catchUp = new CatchUp(context);
    this.#parent = command.calls && this.#jobs.find(context.scope.tenant, command.calls.id);
    this.#serial = Math.max(this.#jobs.lastSerial + 1, context.state.nowUs);
  }

  /**
   * @param earlier the job that the item found at its admission.
   * @param mayExist whether a job may have got this id since then.
   */
  add(position: number, id: string, earlier: Found | undefined, mayExist: boolean): void {
    const context = this.#context;
    const { state, scope } = context;
    const item = this.#command.items[position]!;
    // The ids of a request differ, unless `mayExist`.
    const names = [mayExist ? id : undefined, item.key, item.transactionId];
    const isNamed = this.#names.size > 0 && names.some((it) => this.#names.has(it));
    if (item.dependsOn.length > 0 || isNamed) this.flush();
    const repeated =
      earlier?.isByKey === false
        ? earlier.job
        : ((mayExist ? this.#jobs.find(scope.tenant, id) : undefined) ?? jobOfAlias(scope, item));
    const holder = repeated ?? earlier?.job ?? this.#openJobOfKey(item);
    const { merged, after } =
      item.followUp && holder !== repeated
        ? followUp(context, this.#submitter, { id, item, producerSub: this.#command.producerSub })
        : NO_FOLLOW_UP;
    const known = after === undefined ? (merged ?? holder) : undefined;
    if (known !== undefined) {
      this.found.push({ position, id: known.id });
      this.#substitutes.set(id, known.id);
      if (known.parent !== 0 && known.parent !== this.#parent?.serial) this.#disown(known.serial);
      if (repeated === undefined) this.#alias(item, known);
      const key = merged && mergedKey(scope, item);
      if (key) setSide(context, key, numbersKey(known.serial), state.nowUs + MERGED_ID_US);
      return;
    }
    const queue = ensureQueue(context, item.queue);
    const draft = newJob(
      { serial: this.#serial++, tenant: scope.tenant, id, submittedUs: state.nowUs },
      item,
    );
    draft.flags =
      this.#submitter.flagIn(item.queue) |
      (item.sealing === SEALING.SEALED ? JOB_FLAG.SEALED : 0) |
      (after === undefined ? 0 : JOB_FLAG.FOLLOW_UP) |
      (this.#command.calls === undefined ? 0 : JOB_FLAG.CALLED) |
      flagsWithPriority(0, item.priority);
    const { jobKeepSeconds } = lifetimesOf(queue, item.group);
    if (jobKeepSeconds && !item.hasOwnLifetime)
      draft.keepSeconds = draft.ttlSeconds = jobKeepSeconds;
    draft.endByUs = endByUsOf(queue, state.nowUs + item.delayUs, item);
    draft.submitter = this.#submitter.hash;
    draft.parent = this.#parent?.serial ?? 0;
    draft.parentStep = this.#parent?.step ?? 0;
    draft.alias = aliasOf(scope, item);
    const awaited = after
      ? [after.id]
      : item.dependsOn.map((it) => this.#substitutes.get(it) ?? it);
    const { blockers, error } =
      awaited.length > 0
        ? linkDependencies(context, draft, awaited, this.#missing.get(position))
        : UNLINKED;
    if (awaited.length > 0) draft.flags |= JOB_FLAG.DEPENDENT;
    draft.blockers = blockers;
    context.quotas.chargeMessages(context, 1);
    if (blockers + item.delayUs > 0 || error !== undefined) {
      holdMessage(context, draft, envelopeOfJob(item, this.#command.producerSub));
      draft.places = [heldPlace(queue.number, draft.serial)];
      draft.dueUs = item.delayUs && state.nowUs + item.delayUs;
      this.#store(item, draft, error ? [{ kind: 'failed', error, letter: 0 }] : []);
    } else {
      this.#ready.push({ position, item, job: draft });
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
    const messages = ready.map(({ job, item }) =>
      outgoingJob(job, envelopeOfJob(item, producerSub)),
    );
    const push = pushOfEnvelopes(context, messages, idPlus(idBase, ready[0]!.position));
    const { statuses, offsets, errors } = planUnchargedPush(context, push, {
      ignoresPartitionLimit: true,
    });
    assert(errors === undefined, 'the push of a job failed after it was admitted');
    ready.forEach(({ position, item, job }, i) => {
      if (statuses[i] === PUSH_STATUS.QUEUED)
        return this.#store(item, job, eventsOfEntry(context, job, offsets[i]!));
      const { code, message } = idRemembered(job.id);
      this.refused.push({ position, code, error: message });
    });
  }

  /** A second caller counts on the child that it has found, so its parent no longer decides about it. */
  #disown(serial: number): void {
    const context = this.#context;
    const job = isOpenState(this.#jobs.stateOf(serial)) ? this.#jobs.get(serial) : undefined;
    if (job && !hasFlag(job, JOB_FLAG.FOUND)) amend(context, job, { kind: 'found' });
  }

  #openJobOfKey(item: JobItem): Job | undefined {
    for (;;) {
      const job = this.#submitter.jobOfKey(item);
      if (job === undefined || isOpenState(this.#catchUp.of(job).state)) return job;
    }
  }

  #store(item: JobItem, job: JobDraft, events: readonly JobEvent[]): void {
    job.flags |= this.#jobs.lists.listingFlag(job.tenant);
    let next: Next = { job, deadlineUs: deadlineOf(job) };
    for (const event of events) next = transition(this.#context.state, next.job, event);
    if (!submitPlainJob(this.#context, next)) storeJob(this.#context, undefined, next);
    this.#alias(item, job);
  }

  #alias(item: JobItem, job: Job): void {
    const { scope } = this.#context;
    const alias = aliasOf(scope, item);
    if (alias) keepLink(this.#context, sideKey(scope.tenant, SIDE.ALIAS, ...alias), job);
  }
}
