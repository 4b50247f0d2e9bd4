// Optional OpenTelemetry spans around pushes and handlers, joined through message headers. The
// application hands in its `@opentelemetry/api`, so the SDK depends on nothing.

import type { Message } from '../consume/message.ts';
import { invalidArgument, messageOf, QueenError } from '../errors.ts';
import { isHeaderName } from '../input/headers.ts';
import type { MessageHeaders } from '../input/headers.ts';

/** `SpanKind` and `SpanStatusCode` of the API. */
const PRODUCER = 3;
const CONSUMER = 4;
const INTERNAL = 0;
const ERROR = 2;

/** Links of one span: the default limit of OpenTelemetry SDKs. */
const LINKS_MAX = 128;

/** A longer field, such as large baggage, is left out: it could make the broker refuse the push. */
const FIELD_LENGTH_MAX = 2048;

/** After its signal has aborted with one of these codes, a handler is expected to throw. */
const CALLED_OFF = ['job_cancelled', 'close_timeout'];

const JOB_ID = 'messaging.queen.job.id';

type Attributes = Record<string, string | number>;

interface Span {
  setAttribute(name: string, value: string): unknown;
  setStatus(status: { code: number; message: string }): unknown;
  recordException(error: Error | string): void;
  end(): void;
}

/** What the SDK uses of the module `@opentelemetry/api`, version 1. */
export interface OpenTelemetryApi {
  readonly ROOT_CONTEXT: object;
  readonly context: {
    active(): object;
    with(context: object, run: () => unknown): unknown;
  };
  readonly propagation: {
    inject(context: object, carrier: object): void;
    extract(context: object, carrier: object): object;
  };
  readonly trace: {
    getTracer(name: string): { startSpan(name: string, options?: object, context?: object): Span };
    setSpan(context: object, span: object): object;
    getSpanContext(context: object): { traceId: string; spanId: string } | undefined;
  };
}

/** The span of one push. */
export interface SendSpan {
  /** What carries its context to consumers. */
  readonly headers: MessageHeaders | undefined;
  end(error?: unknown): void;
}

interface HandlerCall {
  readonly queue: string | undefined;
  readonly messages: Message[];
  readonly handling: { readonly signal: AbortSignal };
}

/** Creates the spans of one client. */
export class Telemetry {
  readonly #api: OpenTelemetryApi;
  readonly #untraced: readonly string[];
  /** The span of each handler call, by its first message. */
  readonly #spans = new WeakMap<Message, Span>();

  /** Throws `invalid_argument` when `api` is something else. */
  constructor(api: OpenTelemetryApi, untraced: readonly string[]) {
    if ([api.context, api.propagation, api.trace, api.ROOT_CONTEXT].includes(undefined as never)) {
      throw invalidArgument(
        "openTelemetry must be the module: import * as api from '@opentelemetry/api'",
      );
    }
    this.#api = api;
    this.#untraced = untraced;
  }

  /** What carries the caller's current context; undefined when there is nothing to carry. */
  activeHeaders(): MessageHeaders | undefined {
    return this.#headersOf(this.#api.context.active());
  }

  /** Starts the span of a push, as a child of the caller's current span. */
  startSend(queue: string, count: number): SendSpan | undefined {
    if (!this.#isTraced(queue)) return undefined;
    const { context, trace } = this.#api;
    const parent = context.active();
    const options = { kind: PRODUCER, attributes: attributesOf('send', queue, count) };
    const span = this.#start(`send ${queue}`, options, parent);
    return { headers: this.#headersOf(trace.setSpan(parent, span)), end: (it) => end(span, it) };
  }

  /**
   * Runs a handler inside a span. It continues the trace of the messages if they all have the same
   * context; otherwise it starts a trace and links to theirs.
   */
  async process(
    { queue, messages, handling }: HandlerCall,
    handle: () => unknown,
  ): Promise<unknown> {
    if (queue !== undefined && !this.#isTraced(queue)) return handle();
    const { context, propagation, trace, ROOT_CONTEXT } = this.#api;
    const senders = new Map<string, object>();
    for (const { headers = {} } of messages) {
      const sender = propagation.extract(ROOT_CONTEXT, headers);
      const ids = trace.getSpanContext(sender);
      senders.set(ids === undefined ? '' : ids.traceId + ids.spanId, sender);
      if (senders.size === LINKS_MAX) break;
    }
    const contexts = [...senders.values()];
    const parent = contexts.length === 1 ? contexts[0]! : ROOT_CONTEXT;
    const links = contexts
      .flatMap((it) => trace.getSpanContext(it) ?? [])
      .map((it) => ({ context: it }));
    const { id, partition, consumerGroup, jobId } = messages[0]!;
    const attributes = {
      ...attributesOf('process', queue, messages.length),
      ...(consumerGroup !== '__QUEUE_MODE__' && { 'messaging.consumer.group.name': consumerGroup }),
      'messaging.destination.partition.id': partition,
      ...(messages.length === 1 && { 'messaging.message.id': id }),
      ...(messages.length === 1 && jobId !== undefined && { [JOB_ID]: jobId }),
    };
    const name = queue === undefined ? 'process' : `process ${queue}`;
    const span = this.#start(name, { kind: CONSUMER, attributes, links }, parent);
    this.#spans.set(messages[0]!, span);
    try {
      const result = await context.with(trace.setSpan(parent, span), handle);
      end(span);
      return result;
    } catch (error) {
      // A message that is given back unhandled has not failed.
      const isGivenBack = error instanceof QueenError && error.code === 'aborted';
      const { code = '' } = (handling.signal.reason ?? {}) as Partial<QueenError>;
      const isCalledOff = CALLED_OFF.includes(code);
      if (isCalledOff) span.setAttribute('messaging.queen.aborted', code);
      end(span, isGivenBack || isCalledOff ? undefined : (error ?? 'the handler threw nothing'));
      throw error;
    }
  }

  /** Makes the function that runs each attempt at a step in a child of the span of the job's handler, if that has one. */
  stepTracer(
    message: Message,
  ): ((step: string, attempt: number, call: () => unknown) => Promise<unknown>) | undefined {
    if (!this.#spans.has(message)) return undefined;
    const { context, trace } = this.#api;
    const parent = context.active();
    return async (step, attempt, call) => {
      const attributes = {
        [JOB_ID]: message.jobId,
        'messaging.queen.step.name': step,
        'messaging.queen.step.attempt': attempt,
      };
      // The count of a repeated name would give every span a name of its own.
      const span = this.#start(
        `step ${step.replace(/#\d+$/, '')}`,
        { kind: INTERNAL, attributes },
        parent,
      );
      try {
        const result = await context.with(trace.setSpan(parent, span), call);
        end(span);
        return result;
      } catch (error) {
        end(span, error ?? 'the step threw nothing');
        throw error;
      }
    };
  }

  /** Marks the span of a message's handler as failed, for an error that is not thrown on. */
  fail(message: Message, error: unknown): void {
    const span = this.#spans.get(message);
    if (span !== undefined) fail(span, error ?? 'the handler threw nothing');
  }

  #isTraced(queue: string): boolean {
    return !this.#untraced.some((it) =>
      it.endsWith('*') ? queue.startsWith(it.slice(0, -1)) : queue === it,
    );
  }

  /** The tracer is looked up each time: a provider may be registered after the client was created. */
  #start(name: string, options: object, parent: object): Span {
    return this.#api.trace.getTracer('queen-ts').startSpan(name, options, parent);
  }

  #headersOf(context: object): MessageHeaders | undefined {
    const carrier: Record<string, string> = {};
    this.#api.propagation.inject(context, carrier);
    const pairs = Object.entries(carrier)
      .map(([name, value]) => [name.toLowerCase(), value] as const)
      .filter(([name, value]) => isHeaderName(name) && value.length <= FIELD_LENGTH_MAX);
    return pairs.length === 0 ? undefined : Object.fromEntries(pairs);
  }
}

/** `message` with the headers of a trace context, unless the application gave it a `traceparent`. */
export function withTraceContext<T extends { readonly headers?: MessageHeaders | undefined }>(
  message: T,
  context: MessageHeaders | undefined,
): T {
  if (context === undefined || message.headers?.['traceparent'] !== undefined) return message;
  return { ...message, headers: { ...context, ...message.headers } };
}

/** By the semantic conventions for messaging. */
function attributesOf(operation: string, queue: string | undefined, count: number): Attributes {
  return {
    'messaging.system': 'queen',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    ...(queue !== undefined && { 'messaging.destination.name': queue }),
    ...(count !== 1 && { 'messaging.batch.message_count': count }),
  };
}

function end(span: Span, error?: unknown): void {
  if (error !== undefined) fail(span, error);
  span.end();
}

function fail(span: Span, error: unknown): void {
  const isError = error instanceof Error;
  span.recordException(isError ? error : messageOf(error));
  span.setAttribute(
    'error.type',
    error instanceof QueenError ? error.code : isError ? error.name : '_OTHER',
  );
  span.setStatus({ code: ERROR, message: messageOf(error) });
}
