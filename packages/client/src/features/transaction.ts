// Transactions: acks, pushes and changes of state that take effect together or not at all.

import type { TimerResult } from '../admin/responses.ts';
import { binaryTransactionBody } from '../binary/push-body.ts';
import type { EncodedItem } from '../binary/push-body.ts';
import { ACK_OPTIONS, ackItem, encodeAck, groupName } from '../consume/acks.ts';
import type { Claims } from '../consume/claims.ts';
import type { AckItem } from '../consume/acks.ts';
import type { AckOptions, AckStatus, AckTarget } from '../consume/message.ts';
import type { ClientParts } from '../core/client-parts.ts';
import { withTraceContext } from '../core/telemetry.ts';
import { ConflictError, invalidArgument, QueenError, toQueenError } from '../errors.ts';
import { api } from '../http/paths.ts';
import { identifier, knownKeys, listOf, nonEmpty } from '../input/arguments.ts';
import { refuseIgnored, wouldIgnore } from '../input/ignored-input.ts';
import type { StandardSchema } from '../input/schema.ts';
import { mintId } from '../platform/ids.ts';
import { encodeItem, encodePayload, readItems, validatePayloads } from '../produce/items.ts';
import type { Item } from '../produce/items.ts';
import type { PushItem, SendOptions } from '../produce/push-types.ts';
import { fillTimer, readSend } from '../produce/send.ts';
import type { Submitted } from './jobs/jobs.ts';
import { encodeJob } from './jobs/encode.ts';
import type { SubmitOptions } from './jobs/encode.ts';
import { encodeOperation, KvOperations, mayLose } from './kv/operations.ts';
import type { KvKey } from './kv/operations.ts';
import { kvSteps } from './kv/steps.ts';
import type { KvSteps } from './kv/steps.ts';
import type { KvOnceOptions, KvOperation, KvPrecondition, KvStepResult } from './kv/types.ts';
import { CURRENT_TENURE } from './locks/lock.ts';
import type { Lock } from './locks/lock.ts';
import type { Tenure } from './locks/tenure.ts';
import { encodeTaskJob, findDefinition, readJob } from './tasks/definition.ts';
import type { Definition, TaskJob } from './tasks/definition.ts';
import { prepareQueue } from './tasks/queues.ts';
import { submitterOf } from './tasks/submit.ts';
import type { TaskArguments, TaskRef, TaskSubmitOptions } from './tasks/types.ts';
import { TransactionTimer } from './timers.ts';
import { isJobMessage, markFinal, runningJobs } from './jobs/own-acks.ts';

/** How often a transaction is sent again because a guarded lock was renewed meanwhile. */
const GUARD_RESENDS_MAX = 3;

const POSITION_FIELDS = ['queue', 'consumerGroup', 'partition', 'offset', 'subscriptionMode'];

/** A committed transaction. `results` has the acks and pushed messages, then guards, KV, timers, positions and jobs. */
export interface TransactionResult {
  readonly transactionId: string;
  readonly success: true;
  readonly results: (
    | { index: number; type: 'ack' | 'push'; transactionId: string }
    | { index: number; type: 'link'; transactionId: string; messageId: string; duplicate?: true }
    | (TimerResult & { index: number; opIndex: number; type: 'timer' })
    | (KvStepResult & { index: number; opIndex: number; type: 'kv' })
    | (Record<string, unknown> & { index: number; opIndex: number; type: 'position' })
    | (Submitted & { index: number; opIndex: number; type: 'job' })
  )[];
  /** The jobs of `submit()`, in the order of the calls. Absent without any. */
  readonly jobs?: readonly Submitted[];
}

/** A transaction that changed nothing, because a guard, a `once()` or a KV operation with `required: true` lost. */
export interface TransactionPrecondition extends KvPrecondition {
  readonly transactionId: string;
  readonly success: false;
  readonly error: string;
  readonly results: never[];
  readonly jobs?: undefined;
}

/** Where a group reads next in a partition. */
export interface TransactionPosition {
  readonly queue: string;
  readonly consumerGroup: string;
  /** Default: `Default`. */
  readonly partition?: string | number | undefined;
  /** At most the end of the partition. Null forgets the position. */
  readonly offset: number | null;
  /** Where a group that is new starts in the other partitions. */
  readonly subscriptionMode?: 'all' | 'new' | undefined;
}

/** The queue of a push in a transaction. */
export interface TransactionQueue<T> {
  partition(name: string | number): this;
  /** One message, whose payload is any JSON value. A delayed one is a timer, whose delay counts from the commit. */
  send(payload: T, options?: SendOptions): Transaction;
  push(items: PushItem<T> | readonly PushItem<T>[]): Transaction;
  /** A job for the workers of `group`, or of any group. Its id is in the `jobs` of the commit. */
  submit(
    payload: T,
    options?: SubmitOptions & { readonly group?: string | undefined },
  ): Transaction;
  /** Puts stored messages into this queue under their own ids, without sending their payloads. Each keeps its partition's name by default. */
  link(messages: Linked | readonly Linked[], options?: LinkOptions): Transaction;
}

/** What a link needs of a message. A message itself will do. */
interface Linked extends Pick<AckTarget, 'partitionId' | 'consumerGroup'> {
  readonly transactionId: string;
  readonly offset?: number | undefined;
  readonly partition?: string | undefined;
}

interface LinkOptions {
  /** They replace those of the same name. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** As which a key or client token may consume the messages. Default: the group that got them. */
  readonly consumerGroup?: string | undefined;
}

type RiderName = 'kv' | 'timers' | 'positions';

type Committed = TransactionResult | TransactionPrecondition;

interface RolledBack {
  readonly success: false;
  readonly reason: string;
  readonly error: string;
  /** These three come with the reason `conflict`. */
  readonly queueName: string;
  readonly partition: string;
  readonly nextOffset: number;
}

/** Collects steps. Nothing is sent before {@link Transaction.commit}. */
export class Transaction {
  /** KV operations. One that loses its condition rolls the transaction back, unless it has `required: false`. */
  readonly kv: KvSteps<this>;
  readonly #parts: ClientParts;
  readonly #key = mintId();
  readonly #acks: AckItem[] = [];
  readonly #jobAcks: AckItem[] = [];
  /** The claims of the client that runs an acked job. */
  #jobClaims: Claims | undefined;
  /** Each gives its JSON at the commit, when receipts are final. */
  readonly #operations: (() => string)[] = [];
  readonly #riders = new Map<RiderName | 'jobs', string[]>();
  readonly #validations: (() => Promise<unknown> | undefined)[] = [];
  /** By their position in `kv`, the operations whose caller has not said what a lost condition means. */
  readonly #assumed = new Map<number, KvOperation>();
  readonly #guarded: Tenure[] = [];
  /** The guards of a request without a response. Only the same body is recognised as its repeat. */
  #guardsInDoubt: readonly KvOperation[] | undefined;
  readonly #pushed: EncodedItem[] = [];
  /** `QTB1` puts all pushes last, which would change the order of the results. */
  #hasAckAfterPush = false;
  #linkCount = 0;

  constructor(parts: ClientParts) {
    this.#parts = parts;
    const operations = new KvOperations(parts.connection.settings.timers);
    this.kv = kvSteps(operations, (operation) => this.#addKv(operation));
  }

  /** Settles messages. The transaction commits only if nobody else has been given them since. */
  ack(
    messages: AckTarget | readonly AckTarget[],
    status: AckStatus | boolean = 'completed',
    options: AckOptions & { readonly consumerGroup?: string | undefined } = {},
  ): this {
    refuseIgnored('ack()', options, [...ACK_OPTIONS, 'consumerGroup']);
    for (const message of listOf(messages)) {
      const item = ackItem(message, status, options);
      const consumerGroup = groupName(
        options.consumerGroup ?? options.group ?? message.consumerGroup,
      );
      this.#acks.push(item);
      if (isJobMessage(message)) this.#jobAcks.push(item);
      this.#jobClaims ??= runningJobs.get(message);
      this.#hasAckAfterPush ||= this.#pushed.length > 0;
      this.#operations.push(() => encodeAck({ type: 'ack', ...item, consumerGroup }));
    }
    return this;
  }

  /** Begins the submit of a task's job. Its id is in the `jobs` of the commit. */
  queue<Input>(task: TaskRef<Input>): { submit(...job: TaskArguments<Input>): Transaction };
  /** Begins a push. With a `schema`, an invalid payload makes `commit()` reject and send nothing. */
  queue<T = unknown>(
    name: string,
    options?: { readonly schema?: StandardSchema<T, unknown> },
  ): TransactionQueue<T>;
  queue<T>(name: string | TaskRef, options: { readonly schema?: StandardSchema } = {}): unknown {
    const task = findDefinition(name);
    if (task !== undefined) {
      refuseIgnored('queue() with a task', options, []);
      return { submit: this.#submitTask.bind(this, task) };
    }
    const queue = nonEmpty('the queue name', name);
    refuseIgnored('queue()', options, ['schema']);
    const { schema } = options;
    let partition: string | undefined;
    const step: TransactionQueue<T> = {
      partition(value) {
        partition = identifier('partition', value);
        return step;
      },
      send: (payload, sendOptions = {}) =>
        this.#add([readSend(payload, sendOptions, { queue, partition })], schema),
      push: (...args) => this.#add(readItems(args, { queue, partition }, 'transaction'), schema),
      submit: (data, { group, ...rest } = {}) => {
        const payload = encodePayload(data);
        const context = this.#parts.connection.telemetry?.activeHeaders();
        this.#addText('jobs', encodeJob({ queue, partition, group }, payload, rest, context));
        if (schema !== undefined)
          this.#validations.push(() =>
            validatePayloads(schema, [payload], this.#parts.connection.settings),
          );
        return this;
      },
      link: (messages, linkOptions = {}) =>
        this.#link(listOf(messages), { queue, partition }, linkOptions),
    };
    return step;
  }

  /** Begins to schedule or cancel a timer of a queue. */
  timer<T = unknown>(queue: string): TransactionTimer<T, this> {
    return new TransactionTimer(this.#parts, queue, (it) => this.addRider('timers', it));
  }

  /** Commits only if no marker exists under the key, and sets one. */
  once(ns: string, key: KvKey, { value = true, required = true, ...expiry }: KvOnceOptions): this {
    return this.kv.putIfAbsent(ns, key, value, { ...expiry, required });
  }

  /** Commits only if the lock has been held without a break since this call. Throws `lock_not_held`. */
  guard(lock: Lock): this {
    this.#guarded.push(lock[CURRENT_TENURE]());
    return this;
  }

  /** Sets the next offset of a group in a partition, and ends its leases there. */
  position(position: TransactionPosition): this {
    knownKeys('position()', position, POSITION_FIELDS);
    return this.addRider('positions', position);
  }

  /** Adds one element of `kv`, `timers` or `positions`, in the form that the HTTP API takes. */
  addRider(rider: RiderName, operation: object): this {
    return this.#addText(rider, encodeOperation(operation));
  }

  #submitTask(task: Definition, input: unknown, options?: TaskSubmitOptions): this {
    const { http, settings, telemetry } = this.#parts.connection;
    const job = readJob(task, input, options, submitterOf(settings));
    const trace = telemetry?.activeHeaders();
    const textOf = (it: TaskJob): string => encodeTaskJob(it, it.id, trace);
    this.#addText('jobs', job instanceof Promise ? '' : textOf(job));
    if (job instanceof Promise) {
      const texts = this.#riders.get('jobs')!;
      const position = texts.length - 1;
      this.#validations.push(async () => void (texts[position] = textOf(await job)));
    }
    this.#validations.push(() => prepareQueue(http, task.policy));
    return this;
  }

  #addKv(operation: KvOperation): this {
    if ('required' in operation || !mayLose(operation)) return this.addRider('kv', operation);
    this.addRider('kv', { ...operation, required: true });
    this.#assumed.set(this.#riders.get('kv')!.length - 1, operation);
    return this;
  }

  #addText(rider: RiderName | 'jobs', text: string): this {
    const texts = this.#riders.get(rider) ?? [];
    texts.push(text);
    this.#riders.set(rider, texts);
    return this;
  }

  /**
   * Sends the transaction. A lost guard, `once()` or `required: true` resolves with `success: false`; every other
   * rollback rejects, with the broker's reason as `code`; a conflict is a {@link ConflictError}.
   * After an error whose outcome is not known it is safe to call `commit()` again.
   */
  async commit(): Promise<Committed> {
    if (this.#operations.length + this.#riders.size + this.#guarded.length === 0)
      throw invalidArgument('the transaction has no steps');
    const send = (): Promise<Committed> => this.#sendGuarded();
    const claims = this.#jobClaims ?? this.#parts.consumers.claims;
    return claims.settle(this.#acks, send, ({ success }) => success);
  }

  #link(
    messages: readonly Linked[],
    target: { readonly queue: string; readonly partition: string | undefined },
    options: LinkOptions,
  ): this {
    knownKeys('link()', options, ['headers', 'consumerGroup']);
    const texts = messages.map((message) => {
      const { partitionId, offset, transactionId } = message;
      if (offset === undefined) throw invalidArgument('link() needs the offset of each message');
      const consumerGroup = groupName(options.consumerGroup ?? message.consumerGroup);
      const from = { partitionId, offset, transactionId, consumerGroup };
      const partition = target.partition ?? message.partition;
      return JSON.stringify({
        type: 'link',
        queue: target.queue,
        partition,
        headers: options.headers,
        from,
      });
    });
    for (const text of texts) this.#operations.push(() => text);
    this.#linkCount += texts.length;
    return this;
  }

  /** Serializes payloads now, and has them validated at the commit. */
  #encode(items: readonly Item[], schema: StandardSchema | undefined): string[] {
    const payloads = items.map((item) => encodePayload(item.payload));
    if (schema !== undefined)
      this.#validations.push(() =>
        validatePayloads(schema, payloads, this.#parts.connection.settings),
      );
    return payloads;
  }

  /** The pushes of a transaction cannot be delayed, so a delayed item becomes a timer. */
  #add(items: readonly Item[], schema: StandardSchema | undefined): this {
    const delayed = items.filter(({ delay }) => delay !== undefined);
    if (delayed.some(({ traceId }) => traceId))
      throw wouldIgnore('push()', ['"traceId"'], 'a delayed message has no trace id; use a header');
    const timers = delayed.map((item) =>
      fillTimer(this.timer(item.queue), item, this.#encode([item], schema)[0]!),
    );
    const immediate = items.filter(({ delay }) => delay === undefined);
    this.#push(immediate, schema);
    for (const timer of timers) timer.schedule();
    return this;
  }

  #push(items: readonly Item[], schema: StandardSchema | undefined): void {
    const payloads = this.#encode(items, schema);
    const context = this.#parts.connection.telemetry?.activeHeaders();
    const texts = items.map((item, i) => {
      const trace = item.traceId ? `,"traceId":${JSON.stringify(item.traceId)}` : '';
      const encoded = { item: withTraceContext(item, context), payload: payloads[i]! };
      this.#pushed.push(encoded);
      return encodeItem(encoded.item, encoded.payload, trace);
    });
    if (texts.length > 0)
      this.#operations.push(() => `{"type":"push","items":[${texts.join(',')}]}`);
  }

  async #sendGuarded(): Promise<Committed> {
    try {
      for (const validate of this.#validations) await validate();
    } catch (error) {
      throw toQueenError(error, 'invalid_payload');
    }
    markFinal(this.#jobAcks.splice(0));
    for (let resends = 0; ; resends += 1) {
      const guards = (this.#guardsInDoubt ??= this.#guarded.map(({ permit }) => permit.guard));
      const body = await this.#send(guards);
      this.#guardsInDoubt = undefined;
      if (body.success)
        return this.#riders.has('jobs')
          ? { ...body, jobs: body.results.filter((it) => it.type === 'job') }
          : body;
      const position = body.failedIndex - this.#acks.length - this.#pushed.length - this.#linkCount;
      const assumed = this.#assumed.get(position - guards.length);
      if (assumed !== undefined) throw lostCondition(assumed, body);
      const tenure = this.#guarded[position];
      const isRenewed = await tenure?.recoverGuard(guards[position]?.['expect'], body.value);
      if (isRenewed !== true || resends === GUARD_RESENDS_MAX) return body;
    }
  }

  async #send(guards: readonly KvOperation[]): Promise<Committed> {
    const { connection } = this.#parts;
    const leases = [...new Set(this.#acks.flatMap((item) => item.leaseId ?? []))];
    const lists = new Map(this.#riders);
    if (guards.length > 0)
      lists.set('kv', [...guards.map(encodeOperation), ...(lists.get('kv') ?? [])]);
    const riders = Array.from(lists, ([name, texts]) => `,"${name}":[${texts.join(',')}]`);
    const json = (encoders: readonly (() => string)[]): string => {
      const operations = encoders.map((encode) => encode()).join(',');
      return `{"operations":[${operations}],"requiredLeases":${JSON.stringify(leases)}${riders.join('')}}`;
    };
    const head = (): string => json(this.#operations.slice(0, this.#acks.length));
    const binary =
      this.#hasAckAfterPush || this.#linkCount > 0 || this.#riders.has('jobs')
        ? undefined
        : binaryTransactionBody(connection, this.#pushed, head);
    const body = await connection.http.send<Committed | RolledBack>({
      method: 'POST',
      path: api`/transaction`,
      body: binary ?? json(this.#operations),
      repeat: 'keyed',
      key: this.#key,
      acceptsLate: this.#acks.length > 0,
    });
    if (body.success || 'kvReason' in body) return body;
    const { reason } = body;
    const details = { status: 200, reason, body };
    if (reason === 'conflict') throw new ConflictError({ ...body, queue: body.queueName }, details);
    const error = body.error.replace(/; the transaction rolled back$/, '');
    throw new QueenError(reason, `the transaction was rolled back: ${error}`, details);
  }
}

/** A caller that did not expect a lost condition would not look at `success`, and its worker would then ack. */
function lostCondition({ op, ns, key }: KvOperation, body: TransactionPrecondition): QueenError {
  const { reason, kvReason } = body;
  const message =
    `the transaction was rolled back: kv.${op}() of ${JSON.stringify(key)} in ${JSON.stringify(ns)} lost its condition (${kvReason}). ` +
    'Read the row and try again, or pass required: false to commit the other steps without it';
  return new QueenError(reason, message, { status: 200, reason, body });
}
