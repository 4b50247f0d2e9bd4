// The cycles of a stream: read a partition's state, compute, run the sink, and commit all of it at once.

import type { Message } from '../../consume/message.ts';
import { QueenError } from '../../errors.ts';
import { identifier } from '../../input/arguments.ts';
import { compute } from './batch.ts';
import type { Output } from './batch.ts';
import { withDigits } from './numbers.ts';
import { transform } from './pipeline.ts';
import type { Input, Item, Pipeline } from './pipeline.ts';
import type { RegisteredQuery, StoredState } from './query.ts';
import type { StreamMetrics } from './types.ts';
import { encodeResult, fromStored, toStored } from './values.ts';
import type { PartitionState } from './window-state.ts';

/** How often a cycle is computed again because another runner has flushed the partition meanwhile. */
const RECOMPUTATIONS_MAX = 5;

/** Windows that one cycle closes, unless the broker refuses so many. */
const CLOSED_MAX = 10_000;

type Source = PartitionState['source'];

/** What a cycle works on. Without inputs it is a flush, which closes windows up to `clockMs`. */
interface Work {
  readonly source: Source;
  readonly inputs: readonly Input[];
  /** Whether the inputs are all that is leased of the partition. */
  readonly isWholeBatch: boolean;
  readonly clockMs?: number;
}

/** What the cycles of a runner work with. */
interface CycleParts {
  readonly pipeline: Pipeline;
  readonly query: RegisteredQuery;
  readonly metrics: StreamMetrics;
  /** Gets the first problem of each kind in the data of a cycle that has committed. */
  readonly onProblem: (problem: QueenError, partitionId: string) => void;
}

/** Runs cycles, and counts those that commit. */
export class Cycles {
  readonly #pipeline: Pipeline;
  readonly #query: RegisteredQuery;
  readonly #metrics: StreamMetrics;
  readonly #onProblem: CycleParts['onProblem'];
  /** What values have lost as JSON. Each loss is reported once, since it would recur in every cycle. */
  readonly #losses = new Set<string>();

  constructor({ pipeline, query, metrics, onProblem }: CycleParts) {
    this.#onProblem = onProblem;
    this.#pipeline = pipeline;
    this.#query = query;
    this.#metrics = metrics;
  }

  /** Processes the first leased messages of a partition. True when all of them are known to be committed. */
  async process(inputs: readonly Input[], isWholeBatch: boolean): Promise<boolean> {
    const { partition, partitionId } = inputs[0]!.message;
    const source = { partition, partitionId };
    const output = await this.#cycle({ source, inputs, isWholeBatch });
    if (output === 'split') {
      // Otherwise the same batch would come back and be refused for ever.
      const half = Math.ceil(inputs.length / 2);
      const isDone = await this.process(inputs.slice(0, half), false);
      return isDone && this.process(inputs.slice(half), isWholeBatch);
    }
    if (output?.windows === undefined) return output?.doneCount === inputs.length;
    const { nextDueMs, clockMs } = output.windows;
    if (nextDueMs <= clockMs) await this.flush(source, clockMs);
    const rest = inputs.slice(output.doneCount);
    return rest.length === 0 || this.process(rest, isWholeBatch);
  }

  /** Closes the windows that are due at `clockMs`. Returns when the next one is; 0 if that is unknown. */
  async flush(source: Source, clockMs: number): Promise<number> {
    for (;;) {
      const output = await this.#cycle({ source, inputs: [], isWholeBatch: false, clockMs });
      if (output === 'split' || output?.windows === undefined) return 0;
      if (output.windows.nextDueMs > output.windows.clockMs) return output.windows.nextDueMs;
    }
  }

  /**
   * Undefined when it was refused because it, or another runner's cycle, has done the work; `split` when fewer
   * inputs may pass.
   */
  async #cycle(work: Work, closedMax = CLOSED_MAX): Promise<Output | 'split' | undefined> {
    const { source, inputs } = work;
    for (let recomputations = 0; ; recomputations += 1) {
      const stored = await this.#readState(work);
      const problems = new Map<string, string>();
      const state = stateOf(source, stored, problems);
      const brokerMs = stored?.now_ms ?? 0;
      const nowMs = work.clockMs ?? brokerMs;
      const output = await compute(this.#pipeline, inputs, { state, nowMs, brokerMs, closedMax });
      if (inputs.length === 0 && state.changes.size === 0) return output;
      const ops = [...state.changes].map(opOf);
      const items = await this.#sink(output.results);
      const cycle = {
        partition_id: source.partitionId,
        state_version: stored?.state_version,
        state_ops: ops,
        ...ackOf(work, output.doneCount),
      };
      const failure = await this.#query.commit(cycle, items);
      if (failure === undefined) {
        this.#count(work, output, { pushCount: items.length, opCount: state.changes.size });
        for (const [code, text] of problems) this.#report(code, text, source);
        return output;
      }
      const { error, wasInDoubt, isContentRefused } = failure;
      if (isContentRefused && inputs.length > 1) return 'split';
      const closedCount = output.windows ? Math.min(closedMax, output.results.length) : 0;
      if (isContentRefused && closedCount > 1) return this.#cycle(work, Math.ceil(closedCount / 2));
      if (error.reason === 'rejected_ack' && wasInDoubt) return undefined;
      if (error.reason !== 'state_changed' || recomputations === RECOMPUTATIONS_MAX) throw error;
      if (inputs.length === 0) return undefined;
    }
  }

  async #readState({ source, inputs }: Work): Promise<StoredState | undefined> {
    const { window, gate } = this.#pipeline;
    if (window !== undefined) return this.#query.readState(source.partitionId);
    const keys = new Set(inputs.flatMap(({ items }) => items.map(({ context }) => context.key)));
    if (gate === undefined || keys.size === 0) return undefined;
    return this.#query.readState(source.partitionId, [...keys]);
  }

  #report(code: string, text: string, { partitionId }: Source): void {
    if (this.#losses.has(text)) return;
    if (code === 'lossy_value') this.#losses.add(text);
    this.#onProblem(new QueenError(code, text), partitionId);
  }

  /** Runs the last steps, and returns the items to push as JSON text. */
  async #sink(results: readonly Item[]): Promise<string[]> {
    const { sink } = this.#pipeline;
    const items: string[] = [];
    for (const result of results) {
      const origin = result.message ?? result.digits;
      for (const { value, context } of await transform(this.#pipeline, 'after', result)) {
        if (sink?.kind === 'foreach') await sink.run(value, context);
        if (sink?.kind !== 'to') continue;
        const named =
          sink.partition === undefined ? context.partition : await sink.partition(value);
        const payload = typeof value === 'object' && value !== null ? value : { value };
        const partition = identifier('partition', withDigits(named, origin));
        items.push(encodeResult({ queue: sink.queue, partition, payload }, origin));
      }
    }
    return items;
  }

  #count({ inputs }: Work, output: Output, sent: { pushCount: number; opCount: number }): void {
    const metrics = this.#metrics;
    const isFlush = inputs.length === 0;
    metrics[isFlush ? 'flushCyclesTotal' : 'cyclesTotal'] += 1;
    metrics[isFlush ? 'lastFlushAt' : 'lastCycleAt'] = Date.now();
    metrics.messagesTotal += output.doneCount;
    metrics.lateEventsTotal += output.lateCount ?? 0;
    metrics.pushItemsTotal += sent.pushCount;
    metrics.stateOpsTotal += sent.opCount;
  }
}

function stateOf(
  source: Source,
  stored: StoredState | undefined,
  problems: Map<string, string>,
): PartitionState {
  const rows = stored?.rows ?? [];
  // These timestamps sort as text.
  const writtenAt = rows.reduce((last, { updated_at: at }) => (at > last ? at : last), '');
  return {
    source,
    rows: new Map(rows.map(({ key, value }) => [key, fromStored(value)])),
    changes: new Map(),
    writtenAtMs: writtenAt === '' ? Infinity : Date.parse(writtenAt),
    report: (code, text) => void problems.set(code, problems.get(code) ?? text),
  };
}

function opOf([key, value]: [string, unknown]): object {
  return value === undefined
    ? { type: 'delete', key }
    : { type: 'upsert', key, value: toStored(value) ?? null };
}

/** A gate that admits nothing still acks, with a count of 0: then the lease's expiry is no failed delivery. */
function ackOf({ inputs, isWholeBatch }: Work, count: number): object {
  const last: Message | undefined = inputs[Math.max(0, count - 1)]?.message;
  if (last === undefined) return { ack: null };
  return {
    ack: { transactionId: last.transactionId, leaseId: last.leaseId, status: 'completed', count },
    release_lease: isWholeBatch && count === inputs.length,
  };
}
