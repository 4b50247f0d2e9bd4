// A running stream: one loop pops and processes batches, and another closes the windows of idle partitions.

import { claimsOf } from '../../consume/claims.ts';
import type { Claim } from '../../consume/claims.ts';
import type { Consumers } from '../../consume/consumers.ts';
import type { Message } from '../../consume/message.ts';
import { pop } from '../../consume/pop.ts';
import type { PopSettings } from '../../consume/pop.ts';
import { Renewals } from '../../consume/renewal.ts';
import type { Log } from '../../core/log.ts';
import { messageOf, QueenError, toQueenError } from '../../errors.ts';
import { Persistence } from '../../http/persistence.ts';
import { sleep } from '../../platform/time.ts';
import { readInputs } from './batch.ts';
import { Cycles } from './cycles.ts';
import type { NumberReader } from './numbers.ts';
import { Pacer } from './pacer.ts';
import type { Pipeline } from './pipeline.ts';
import type { RegisteredQuery } from './query.ts';
import type { StreamErrorContext, StreamMetrics, StreamRunOptions } from './types.ts';

/** Everything that a runner works with. */
export interface RunnerParts {
  readonly consumers: Consumers;
  readonly pipeline: Pipeline;
  readonly query: RegisteredQuery;
  readonly popSettings: PopSettings;
  /** Undefined when the client has a JSON parser of its own. */
  readonly numbers: NumberReader | undefined;
  readonly metrics: StreamMetrics;
  readonly stopping: AbortController;
  readonly onError: StreamRunOptions['onError'];
  readonly log: Log;
}

/** When a partition's first window is due, as long as its state has this version. */
interface Due {
  readonly version: number;
  readonly dueMs: number;
  /** The broker's time when this was found. An earlier one means that the clock was reset. */
  readonly foundMs: number;
}

/** Starts at once. After an error the batch is left alone, and comes back when its lease expires. */
export class Runner {
  /** Resolves when both loops have ended. */
  readonly ended: Promise<unknown>;
  readonly #parts: RunnerParts;
  readonly #signal: AbortSignal;
  readonly #cycles: Cycles;
  readonly #pacer: Pacer;
  readonly #renewals: Renewals;
  /** Of the pop that is being processed. */
  #claims: readonly Claim[] = [];
  /** The end of the work on each busy partition. A flush and a batch must not both emit one window. */
  readonly #busy = new Map<string, Promise<void>>();

  constructor(parts: RunnerParts) {
    const { consumers, popSettings } = parts;
    this.#pacer = new Pacer(consumers.connection.settings.timers);
    this.#parts = { ...parts, pipeline: this.#pacer.pace(parts.pipeline) };
    this.#renewals = new Renewals(consumers, popSettings, {
      isEnabled: true,
      intervalMs: undefined,
    });
    this.#signal = parts.stopping.signal;
    this.#cycles = new Cycles({
      ...this.#parts,
      onProblem: (problem, partitionId) => this.#report(problem, { phase: 'cycle', partitionId }),
    });
    this.ended = Promise.all([this.#popLoop(), this.#flushLoop()]);
  }

  stop(): void {
    this.#parts.stopping.abort();
  }

  /** The client is closed, so cycles in progress cannot commit any more. */
  abandon(): void {
    this.stop();
    for (const claim of this.#claims) this.#parts.consumers.claims.end(claim);
  }

  async #popLoop(): Promise<void> {
    const { consumers, popSettings, numbers } = this.#parts;
    const { settings } = consumers.connection;
    const parseJson = numbers?.parse ?? settings.parseJson;
    const connection = { ...consumers.connection, settings: { ...settings, parseJson } };
    const persistence = new Persistence(connection.http);
    while (!this.#signal.aborted) {
      try {
        const { messages } = await pop(connection, popSettings, this.#signal);
        persistence.succeeded();
        await this.#processAll(messages);
      } catch (error) {
        if (this.#signal.aborted) return;
        this.#report(error, { phase: 'pop' });
        // A stream has nobody to reject to, so it reports even a final refusal and goes on.
        const failure = toQueenError(error, 'internal');
        const pauseMs = persistence.failed(failure) || persistence.pauseMs(failure);
        await sleep(connection.settings.timers, pauseMs, this.#signal);
      }
    }
  }

  /** Renews the lease of a pop until each of its partitions has committed or failed. */
  async #processAll(messages: readonly Message[]): Promise<void> {
    this.#pacer.restart();
    this.#claims = claimsOf(messages);
    for (const claim of this.#claims) {
      const where = { phase: 'cycle', partitionId: claim.messages[0]!.partitionId } as const;
      // Its commit may release the partition at any time, which a renewal must not take for a loss.
      claim.settling = this.#inTurn(where, () => this.#process(claim.messages)).then(() =>
        this.#parts.consumers.claims.end(claim),
      );
    }
    this.#renewals.keep(this.#claims);
    for (const { settling } of this.#claims) await settling;
    this.#claims = [];
  }

  async #process(batch: readonly Message[]): Promise<void> {
    const { consumers, pipeline, popSettings, numbers } = this.#parts;
    const messages = batch.map((message) => ({ ...message, queue: popSettings.queue }));
    for (const message of messages) numbers?.restore(message);
    const { inputs, unusable } = await readInputs(pipeline, messages);
    const isDone =
      inputs.length === 0 || (await this.#cycles.process(inputs, unusable === undefined));
    if (unusable === undefined || !isDone) return;
    // It would fail again at every delivery, and hold up its partition.
    const text = `${unusable.problem} for message ${unusable.message.transactionId}: it becomes a dead letter`;
    await consumers.ack([unusable.message], 'dlq', { error: text });
    throw new QueenError(unusable.code, text);
  }

  async #flushLoop(): Promise<void> {
    const { consumers, pipeline } = this.#parts;
    const { window } = pipeline;
    if (window === undefined || window.idleFlushMs === 0) return;
    if (window.eventTime !== undefined && window.idleTimeoutMs === Infinity) return;
    let dues: ReadonlyMap<string, Due> = new Map();
    for (;;) {
      await sleep(consumers.connection.settings.timers, window.idleFlushMs, this.#signal);
      if (this.#signal.aborted) return;
      try {
        dues = await this.#flushIdle(dues);
      } catch (error) {
        if (!this.#signal.aborted) this.#report(error, { phase: 'flush' });
      }
    }
  }

  /** The broker lists the partitions, so this also closes windows that another runner has opened. */
  async #flushIdle(known: ReadonlyMap<string, Due>): Promise<ReadonlyMap<string, Due>> {
    const dues = new Map<string, Due>();
    let after: string | null = null;
    do {
      const page = await this.#parts.query.listPartitions(after);
      for (const row of page.partitions) {
        const { partition, partition_id: partitionId, state_version: version } = row;
        // An unprocessed message may belong to a window that is due.
        if (!row.caught_up || this.#busy.has(partitionId) || this.#signal.aborted) continue;
        const due = known.get(partitionId);
        if (due?.version === version && due.foundMs <= page.now_ms && due.dueMs > page.now_ms) {
          dues.set(partitionId, { ...due, foundMs: page.now_ms });
          continue;
        }
        await this.#inTurn({ phase: 'flush', partitionId }, async () => {
          const dueMs = await this.#cycles.flush({ partition, partitionId }, page.now_ms);
          dues.set(partitionId, { version, dueMs, foundMs: page.now_ms });
        });
      }
      after = page.next;
    } while (after !== null && !this.#signal.aborted);
    return dues;
  }

  /** Runs `work` after the earlier work on its partition, and reports its failure. */
  async #inTurn(
    where: Required<Omit<StreamErrorContext, 'queryId'>>,
    work: () => Promise<void>,
  ): Promise<void> {
    const { partitionId } = where;
    const earlier = this.#busy.get(partitionId) ?? Promise.resolve();
    const turn = earlier.then(work).catch((error: unknown) => this.#report(error, where));
    this.#busy.set(partitionId, turn);
    await turn;
    if (this.#busy.get(partitionId) === turn) this.#busy.delete(partitionId);
  }

  #report(error: unknown, where: Omit<StreamErrorContext, 'queryId'>): void {
    const { metrics, onError, log } = this.#parts;
    const context = { queryId: metrics.queryId, ...where };
    const logError = (cause: unknown): void =>
      log('error', 'a stream failed', { ...context, error: messageOf(cause) });
    metrics.errorsTotal += 1;
    metrics.lastError = messageOf(error);
    // Another runner has reset the query with other steps. This one would only take its messages.
    if (error instanceof QueenError && error.reason === 'config_changed') this.stop();
    if (onError === undefined) logError(error);
    else new Promise((resolve) => resolve(onError(error, context))).catch(logError);
  }
}
