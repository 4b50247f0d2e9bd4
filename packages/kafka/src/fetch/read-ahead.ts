// Renders the next response of a consumer with a backlog while it works through the last one. Its next Fetch is
// planned as usual, and takes those batches only if its plan has the same records.

import { BrokerError } from '@queen-ts/protocol';
import { isDeepStrictEqual } from 'node:util';
import type { ClientConnection, RequestContext } from '../port/route.ts';
import { AT } from '../wire/batch-layout.ts';
import { planFetch } from './fetch-plan.ts';
import type { AskedLane, AskedTopics, FetchPlan } from './fetch-plan.ts';
import type { ResponseRules } from './fetch-response.ts';
import type { Rendered } from './render-lanes.ts';
import { renderPlan } from './render-plan.ts';

/** A smaller response is rendered too quickly to matter. */
const RESPONSE_BYTES_MIN = 256 * 1024;

/** Batches that nobody asks for are dropped after this time. */
const KEEP_US = 1_000_000;

/** It takes memory only while the port uses less than this part of its budget. */
const BUDGET_SHARE = 0.25;

/** Each wrong guess in a row doubles the responses without a guess, up to this number. */
const PAUSE_MAX = 256;

interface Guess {
  readonly rules: ResponseRules;
  readonly result: Promise<{ plan: FetchPlan; rendered: Rendered } | undefined>;
  /** Releases its memory, and ends its rendering. */
  readonly drop: () => void;
}

const BY_CONNECTION = new WeakMap<ClientConnection, ReadAhead>();

/** The guesses of one connection. It has at most one at a time. */
export class ReadAhead {
  #guess: Guess | undefined;
  #pause = 0;
  #nextPause = 0;

  static of(connection: ClientConnection): ReadAhead {
    if (!BY_CONNECTION.has(connection)) BY_CONNECTION.set(connection, new ReadAhead());
    return BY_CONNECTION.get(connection)!;
  }

  /** Resolves when no guess is being rendered. */
  get idle(): Promise<unknown> | undefined {
    return this.#guess?.result;
  }

  /** Renders a plan, unless its batches are there, and then begins with the one that probably follows. */
  async render(plan: FetchPlan, rules: ResponseRules): Promise<Rendered> {
    const guessed = this.#guess && (await take(this.#guess, plan, rules));
    if (guessed !== undefined) this.#pause = this.#nextPause = 0;
    const rendered = guessed ?? (await renderPlan(plan, rules.bytesMax, rules.context));
    const { wantedBytes } = rendered;
    if (wantedBytes < RESPONSE_BYTES_MIN || !hasRoom(rules.context, wantedBytes)) return rendered;
    const hasBacklog = plan.topics.some(({ lanes }) =>
      lanes.some(({ read }) => read && read.next < read.end),
    );
    if (hasBacklog && this.#pause-- === 0)
      this.#begin(following(plan, rendered), plan.closesGaps, rules);
    return rendered;
  }

  #begin(asked: AskedTopics, closesGaps: boolean, rules: ResponseRules): void {
    const { context, bytesMax } = rules;
    const { port, broker, caller, connection } = context;
    this.#pause = this.#nextPause;
    this.#nextPause = Math.min(2 * this.#nextPause + 1, PAUSE_MAX);
    const reservation = port.budget.open(caller);
    let isDropped = false;
    const drop = (): void => {
      if (isDropped) return;
      isDropped = true;
      this.#guess = undefined;
      reservation.release();
      cancel();
      connection.signal.removeEventListener('abort', drop);
    };
    const cancel = port.scheduler.after(KEEP_US, drop);
    connection.signal.addEventListener('abort', drop, { once: true });
    const reserveNow = (bytes: number): boolean =>
      !isDropped && hasRoom(context, bytes - reservation.bytes) && reservation.widenNow(bytes);
    const prepare = async (): Guess['result'] => {
      // The last response leaves first.
      await new Promise<void>((resolve) => port.scheduler.after(1, resolve));
      if (connection.signal.aborted) return undefined;
      const options = { ...context.options(), from: 'node', caller } as const;
      const plan = await broker.read(
        (view) => planFetch(view, asked, bytesMax, closesGaps),
        options,
      );
      return { plan, rendered: await renderPlan(plan, bytesMax, { ...context, reserveNow }) };
    };
    const result = prepare().catch((error: unknown) => {
      // A Fetch for these records reports the refusal itself. A stopping node may have closed its store.
      if (!(error instanceof BrokerError) && !port.stopping.aborted) port.onError(error);
      return undefined;
    });
    this.#guess = { rules, result, drop };
  }
}

function hasRoom({ port }: RequestContext, bytes: number): boolean {
  return port.budget.usedBytes + bytes <= BUDGET_SHARE * port.settings.inflightBytesMax;
}

/** The request of a consumer that has got all of a response. */
function following(plan: FetchPlan, rendered: Rendered): AskedTopics {
  const topics = new Map<string, Map<number, AskedLane>>();
  let next = 0;
  for (const { name, lanes } of plan.topics) {
    topics.set(name, new Map());
    for (const { asked, read } of lanes) {
      const batch = read?.slices.length ? rendered.lanes[next++]!.chunks.at(-1) : undefined;
      topics
        .get(name)!
        .set(asked.partition, batch ? { ...asked, fetchOffset: endOf(batch) } : asked);
    }
  }
  return topics;
}

function endOf({ buffer, byteOffset }: Uint8Array): number {
  const view = new DataView(buffer, byteOffset);
  return Number(view.getBigInt64(AT.BASE_OFFSET)) + view.getInt32(AT.LAST_OFFSET_DELTA) + 1;
}

/** Ends a guess. Returns its batches in the order of `plan`, if they are those of that plan. */
async function take(
  guess: Guess,
  plan: FetchPlan,
  { context, bytesMax }: ResponseRules,
): Promise<Rendered | undefined> {
  const result = await guess.result;
  guess.drop();
  if (result === undefined || result.rendered.isOutOfMemory) return undefined;
  const { rules } = guess;
  if (rules.bytesMax !== bytesMax || rules.context.encryption !== context.encryption)
    return undefined;
  const [guessed, wanted] = [inputsOf(result.plan), inputsOf(plan)];
  const isSame =
    guessed.size === wanted.size && (await context.port.paced(areEqual(guessed, wanted)));
  if (!isSame || !context.reserveNow(result.rendered.wantedBytes)) return undefined;
  const lanes = new Map([...guessed.keys()].map((key, i) => [key, result.rendered.lanes[i]!]));
  return { ...result.rendered, lanes: [...wanted.keys()].map((key) => lanes.get(key)!) };
}

/** The slices of each lane that has some, by all else that its batches depend on. */
function inputsOf({ topics, closesGaps }: FetchPlan): Map<string, readonly unknown[]> {
  const inputs = new Map<string, readonly unknown[]>();
  for (const { name, hasAppendTimes, lanes } of topics) {
    for (const { asked, read } of lanes) {
      if (read?.slices.length)
        inputs.set(
          [name, asked.partition, asked.partitionMaxBytes, hasAppendTimes, closesGaps].join(),
          read.slices,
        );
    }
  }
  return inputs;
}

function* areEqual(
  a: ReturnType<typeof inputsOf>,
  b: ReturnType<typeof inputsOf>,
): Generator<undefined, boolean> {
  for (const [key, slices] of a) {
    if (!isDeepStrictEqual(slices, b.get(key))) return false;
    yield;
  }
  return true;
}
