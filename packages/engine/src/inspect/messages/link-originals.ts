// Finds the links that take a message back to a partition which it has come from. The deduplication index does that for
// the transaction ids of clients, but it has no generated ones.

import { parseUuid } from '@queen-ts/base';
import { firstLinkOf, PUSH_GROUP } from '@queen-ts/protocol';
import type { LinkedMessage, PushCommand, PushLink } from '@queen-ts/protocol';
import { openBlock } from '../../messaging/stored-blocks.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { STAMP_SLACK_US } from '../../state/routing/append-list.ts';
import { BLOCK_READ_UNITS, partitionRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { withOrigins } from '../routing/origins.ts';

/** A message is not stored earlier than this before the time in its id, unless the members' clocks differ by more. */
const CLOCK_SKEW_US = 60_000_000;

/** The most messages that are compared without a pause. */
const STEP_MESSAGES = 1024;

type Origin = Pick<LinkedMessage, 'queue' | 'partition'> & { readonly offset: number };

/** A link whose message has a generated transaction id. */
interface Candidate {
  readonly position: number;
  readonly first: Origin;
  readonly id: readonly number[];
  readonly createdUs: number;
}

/**
 * The push with `original` set in each link whose target retains the message, within its deduplication window.
 * @param found the message of each link, if there is one.
 */
export function* withOriginals(
  view: EngineView,
  push: PushCommand,
  found: readonly (LinkedMessage | undefined)[],
): Read<PushCommand> {
  const candidates = new Map<number, Candidate>();
  const passedOn = new Set<number>();
  for (const [i, { position, offset }] of push.links!.entries()) {
    if (view.spend(8)) yield;
    const it = found[i];
    if (it === undefined) continue;
    const { headers, id, createdUs } = it.message;
    if (it.message.transactionId !== id) {
      const source = view.state.queueOf(view.state.partitions.numbers.get(it.number));
      if (source?.routing?.route !== undefined || firstLinkOf(headers) !== undefined)
        passedOn.add(position);
      continue;
    }
    const first: Origin = JSON.parse(firstLinkOf(headers) ?? 'null') ?? { ...it, offset };
    candidates.set(position, { position, first, id: parseUuid(id)!, createdUs });
  }
  const originals = new Map<number, PushLink['original']>();
  const { groupColumns, queues, text, order } = push;
  for (let at = 0; at < groupColumns.length; at += PUSH_GROUP.WIDTH) {
    if (view.spend(8)) yield;
    const column = (name: keyof typeof PUSH_GROUP): number => groupColumns[at + PUSH_GROUP[name]]!;
    const queue = view.scope.queueNamed(queues[column('QUEUE')]!);
    if (queue === undefined || queue.dedupUs === 0) continue;
    const row = partitionRow(
      view,
      queue,
      text.subarray(column('NAME_START')).subarray(0, column('NAME_LENGTH')),
    );
    if (row === 0) continue;
    const items = order.subarray(column('ORDER_START')).subarray(0, column('ORDER_COUNT'));
    yield* new Target(view, queue, row, originals).find(
      [...items].flatMap((it) => candidates.get(it) ?? []),
    );
  }
  if (originals.size + passedOn.size === 0) return push;
  return {
    ...push,
    links: push.links!.map((it) => ({
      ...it,
      original: originals.get(it.position),
      isPassedOn: passedOn.has(it.position),
    })),
  };
}

/** One partition that links go to. */
class Target {
  readonly #view: EngineView;
  readonly #queue: QueueState;
  readonly #number: number;
  readonly #name: string;
  readonly #originals: Map<number, PushLink['original']>;
  /** The links that it may have, and that were not found yet, by their ids. */
  readonly #open = new Map<string, Candidate>();

  constructor(
    view: EngineView,
    queue: QueueState,
    row: number,
    originals: Map<number, PushLink['original']>,
  ) {
    this.#view = view;
    this.#queue = queue;
    this.#number = view.state.partitions.number.get(row);
    this.#name = view.state.partitions.names.nameText(row);
    this.#originals = originals;
  }

  *find(links: readonly Candidate[]): Read<void> {
    const view = this.#view;
    const { blocks, calendar, partitions, tenants } = view.state;
    const offsets: number[] = [];
    // Of several links of one message, the planner decides only the first.
    for (const link of links.toReversed()) {
      if (view.spend(4)) yield;
      const { queue, partition, offset } = link.first;
      const isHere = queue === this.#queue.name && partition === this.#name;
      const source = tenants.queuesOf(view.scope.tenant).get(queue);
      // A deleted queue may have read any other.
      const origins = withOrigins(view, source);
      const isCopy = source !== this.#queue && (origins.has(this.#queue) || origins.has(undefined));
      if (isHere || isCopy) this.#open.set(link.id.join(), link);
      if (isHere) offsets.push(offset);
    }
    let searched = Infinity;
    for (const offset of offsets.sort((a, b) => b - a))
      if (offset < searched) searched = yield* this.#search(offset);
    // A route's copy does not have the offset of its original, which was stored between the time in its id and the copy.
    const row = partitions.numbers.get(this.#number);
    if (row === 0 || this.#open.size === 0) return;
    let [fromUs, untilUs] = [Infinity, 0];
    for (const { id, createdUs } of this.#open.values()) {
      const idUs = calendar.logUs((id[0]! * 0x1_0000 + (id[1]! >>> 16)) * 1000);
      fromUs = Math.min(fromUs, idUs, createdUs);
      untilUs = Math.max(untilUs, createdUs + STAMP_SLACK_US);
    }
    const offsetAt = (us: number): number =>
      blocks.firstSince(row, us)?.baseOffset ?? partitions.tail.get(row);
    const start = offsetAt(fromUs - CLOCK_SKEW_US);
    for (let end = offsetAt(untilUs); end > start && this.#open.size > 0;)
      end = yield* this.#search(end - 1);
  }

  /** Compares some messages of one block, ending at `last`. Returns the first one's offset, or 0 if the block is gone or too old. */
  *#search(last: number): Read<number> {
    const view = this.#view;
    const { blocks, partitions } = view.state;
    const rowOf = (): number => partitions.numbers.get(this.#number);
    const end = { offset: last + 1, us: Infinity, payloadBytes: 1 };
    if (view.spend(BLOCK_READ_UNITS)) yield;
    yield* view.loading(() => blocks.prefetch(rowOf(), last, end));
    if (rowOf() === 0 || last < partitions.logStart.get(rowOf())) return 0;
    const record = blocks.firstAtOrAfter(rowOf(), last);
    // An offset beyond the tail is from an earlier partition of this name.
    if (record === undefined) return last;
    if (record.createdUs <= view.nowUs - this.#queue.dedupUs) return 0;
    const block = openBlock(view.state, record);
    const first = Math.max(record.baseOffset, last + 1 - STEP_MESSAGES);
    for (let offset = first; offset <= last; offset += 1) {
      const id = block.messageId(offset - record.baseOffset).join();
      const link = this.#open.get(id);
      if (link !== undefined) this.#originals.set(link.position, { source: this.#number, offset });
      this.#open.delete(id);
      view.charge(1);
    }
    return first;
  }
}
