// The message of a job: its push, and its side row while the job is held.

import {
  ByteReader,
  ByteWriter,
  decodeUtf8,
  hash128,
  putUtf8,
  utf8Size,
  cloneBytes,
} from '@queen-ts/base';
import {
  ID_WORDS,
  jobIdIn,
  jobTransactionId,
  MINTED_TXN,
  PUSH_ITEM,
  PUSH_STATUS,
  SEALING,
  shown,
  ZERO_ID,
} from '@queen-ts/protocol';
import type { Id128, JobItem, PushCommand } from '@queen-ts/protocol';
import { checkPush, planUnchargedPush } from '../../../messaging/push/push.ts';
import type { ItemError } from '../../../messaging/push/push-plan.ts';
import { derivedId } from '../../../messaging/push/single-push.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { chargeWork, partitionWork } from '../../../state/work.ts';
import { loadData, storeData } from '../records/data.ts';
import { SIDE, sideKey } from '../records/keys.ts';
import { isAhead, placeAt, rowNamed } from '../places.ts';
import { JOB_FLAG, hasFlag, newJob } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { plainError } from '../records/secrets.ts';
import { Jobs } from '../records/state.ts';
import { JOB_ENDS } from '../sweep.ts';
import { endJob, setSide, updateJob } from '../records/write.ts';

/** What a held job keeps of its message. */
export interface HeldMessage {
  readonly producerSub: string | null;
  readonly priority?: number | undefined;
  readonly content: Uint8Array;
}

/** The push of some jobs' messages. The jobs of one queue are all sealed or all plain. */
export function pushOfJobs(
  { state, slab }: PlanContext,
  messages: readonly (Pick<HeldMessage, 'content' | 'priority'> & { readonly job: Job })[],
  idBase: Id128,
  producerSub: string | null,
): PushCommand {
  const itemCount = messages.length;
  const ids = messages.map(({ job }) => jobTransactionId(job.id, job.group));
  const body = slab.bytes(messages.reduce((sum, it) => sum + it.content.length, 0));
  const text = slab.bytes(
    messages.reduce((sum, { job }, i) => sum + utf8Size(ids[i]!) + utf8Size(job.partition), 0),
  );
  const itemColumns = slab.words(itemCount * PUSH_ITEM.WIDTH);
  const txnHashes = slab.words(itemCount * ID_WORDS);
  const queues = new Map<string, Map<string, number[]>>();
  const sealings: number[] = [];
  let [textAt, bodyAt] = [0, 0];
  messages.forEach(({ job, content }, i) => {
    const end = putUtf8(text, textAt, ids[i]!);
    hash128(state.identity!.hashKey, text, textAt, end, txnHashes, i * ID_WORDS);
    body.set(content, bodyAt);
    // The order of `PUSH_ITEM`.
    itemColumns.set([textAt, end - textAt, bodyAt, content.length, i], i * PUSH_ITEM.WIDTH);
    textAt = end;
    bodyAt += content.length;
    if (!queues.has(job.queue)) {
      queues.set(job.queue, new Map());
      sealings.push(hasFlag(job, JOB_FLAG.SEALED) ? SEALING.SEALED : SEALING.WAIVED);
    }
    const partitions = queues.get(job.queue)!;
    if (partitions.get(job.partition)?.push(i) === undefined) partitions.set(job.partition, [i]);
  });
  const groups: number[] = [];
  const order: number[] = [];
  for (const [queue, partitions] of [...queues.values()].entries()) {
    for (const [name, positions] of partitions) {
      const end = putUtf8(text, textAt, name);
      // The order of `PUSH_GROUP`.
      groups.push(queue, textAt, end - textAt, order.length, positions.length);
      order.push(...positions);
      textAt = end;
    }
  }
  return {
    kind: 'push',
    itemCount,
    queues: [...queues.keys()],
    body,
    text,
    itemColumns,
    txnHashes,
    groupColumns: new Uint32Array(groups),
    order: new Uint32Array(order),
    idBase,
    producerSub,
    sealings: new Uint8Array(sealings),
    ...(messages.some((it) => it.priority) && {
      priorities: Uint8Array.from(messages, (it) => it.priority ?? 0),
    }),
    madeBy: 'engine',
  };
}

/** The refusal of an id whose record is gone. It may be a late repeat of a submit, so its job must not run again. */
export function idRemembered(id: string): ItemError {
  const message = `the id ${shown(id)} was used within the queue's deduplication window, and its record is gone: choose another`;
  return { code: 'bad_request', message };
}

/** Refuses an item whose message would be a duplicate. */
export function refuseRememberedId(
  context: PlanContext,
  item: JobItem,
  id: string,
): ItemError | undefined {
  const job = newJob({ serial: 0, tenant: context.scope.tenant, id, submittedUs: 0 }, item);
  const push = pushOfJobs(context, [{ job, content: new Uint8Array(0) }], ZERO_ID, null);
  return checkPush(context, push)?.reason === 'duplicate' ? idRemembered(id) : undefined;
}

/** The ids of the jobs whose transaction ids a client's push has. */
export function jobIdsOfPush(push: PushCommand | undefined): Set<string> {
  const ids = new Set<string>();
  for (let at = 0; push !== undefined && at < push.itemColumns.length; at += PUSH_ITEM.WIDTH) {
    const { text, itemColumns } = push;
    const [start, length] = [
      itemColumns[at + PUSH_ITEM.TXN_START]!,
      itemColumns[at + PUSH_ITEM.TXN_LENGTH]!,
    ];
    const id =
      length === MINTED_TXN ? undefined : jobIdIn(decodeUtf8(text, start, start + length) ?? '');
    if (id !== undefined) ids.add(id);
  }
  return ids;
}

/** The change of a job whose message has just got an offset. */
export function entryOfJob({ state, scope }: PlanContext, job: Job, offset: number): Partial<Job> {
  const queue = scope.queueNamed(job.queue)!;
  const row = rowNamed(state, queue, job.partition);
  const entry = { places: [placeAt(state, row, offset)], enteredUs: state.nowUs };
  const group = job.group === undefined ? undefined : queue.groupByName(job.group);
  if (group === undefined || group.fromUs <= state.nowUs || isAhead(state, { group, row }, offset))
    return entry;
  const [end, cause] = JOB_ENDS.subscription;
  return { ...entry, state: end, error: plainError(cause) };
}

export function holdMessage(
  context: PlanContext,
  job: Job,
  { content, producerSub, priority }: HeldMessage,
): void {
  const writer = new ByteWriter({ capacity: content.length + 16 });
  writer.string(JSON.stringify((priority ?? 0) > 0 ? [producerSub, priority] : producerSub));
  writer.raw(content);
  setSide(
    context,
    sideKey(job.tenant, SIDE.MESSAGE, job.serial),
    storeData(context, job.serial, writer.written()),
  );
}

/** A copy of the message of a held job. */
export function heldMessage(state: State, job: Job): HeldMessage {
  const row = state.feature(Jobs).side.get(sideKey(job.tenant, SIDE.MESSAGE, job.serial))!;
  const value = loadData(state, row.value);
  const reader = new ByteReader(value, 0, value.length);
  const head = JSON.parse(reader.string()) as string | null | [string | null, number];
  const [producerSub, priority] = Array.isArray(head) ? head : [head];
  return {
    producerSub,
    priority,
    content: cloneBytes(reader.raw(reader.remaining)),
  };
}

/** Appends the message of a held job. Returns false if there is no room for it now. */
export function releaseJob(context: PlanContext, job: Job): boolean {
  const { state } = context;
  const { content, producerSub, priority } = heldMessage(state, job);
  state.openBlocks.charge(content.length);
  return context.within({ access: { tenant: job.tenant } }, () => {
    const queue = context.scope.queueNamed(job.queue);
    if (queue?.number !== job.places[0]!.queue) {
      endJob(context, job, ...JOB_ENDS.queueDeleted);
      return true;
    }
    chargeWork(state, partitionWork(queue));
    const push = pushOfJobs(
      context,
      [{ job, content, priority }],
      derivedId(context, job.id),
      producerSub,
    );
    const { statuses, offsets, errors } = planUnchargedPush(context, push);
    if (errors !== undefined) return false;
    if (statuses[0] === PUSH_STATUS.QUEUED)
      updateJob(context, job, entryOfJob(context, job, offsets[0]!));
    else endJob(context, job, 'removed', 'its partition has had a message with its id');
    return true;
  });
}
