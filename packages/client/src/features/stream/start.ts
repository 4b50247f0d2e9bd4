// Starts a stream: checks the options of `run()`, registers the query, and creates its runner.

import type { Consumers } from '../../consume/consumers.ts';
import type { PopSettings } from '../../consume/pop.ts';
import { createConnection } from '../../core/connection.ts';
import type { Connection } from '../../core/connection.ts';
import { createLog } from '../../core/log.ts';
import type { Log } from '../../core/log.ts';
import { readSettings } from '../../core/options.ts';
import { invalidArgument } from '../../errors.ts';
import {
  knownKeys,
  nonEmpty,
  subscriptionMode,
  timestamp,
  wholeNumber,
} from '../../input/arguments.ts';
import { isBuiltIn, parseExact } from '../../input/exact-json.ts';
import { NumberReader } from './numbers.ts';
import { callback, configHashOf } from './pipeline.ts';
import type { Pipeline } from './pipeline.ts';
import { register, RegisteredQuery } from './query.ts';
import { Runner } from './runner.ts';
import type { StreamHandle, StreamMetrics, StreamRunOptions } from './types.ts';

const OPTIONS = [
  'queryId',
  'url',
  'bearerToken',
  'batchSize',
  'maxPartitions',
  'maxWaitMillis',
  'subscriptionMode',
  'subscriptionFrom',
  'conflation',
  'bigInts',
  'reset',
  'consumerGroup',
  'onError',
  'abortSignal',
  'logger',
];

/** The queue that a stream reads, with the settings that its builder had. */
export interface Source {
  readonly consumers: Consumers;
  readonly settings: PopSettings & { readonly queue: string };
}

/** Resolves once the query is registered. */
export async function startStream(
  source: Source,
  pipeline: Pipeline,
  options: StreamRunOptions,
): Promise<StreamHandle> {
  knownKeys('run()', options ?? {}, OPTIONS);
  const name = nonEmpty('queryId', options?.queryId);
  const { onError, abortSignal, logger } = options;
  if (onError !== undefined) callback('onError', onError);
  if (pipeline.window !== undefined && pipeline.reducer === undefined) {
    throw invalidArgument('a window needs reduce() or aggregate() after it');
  }
  const { consumers } = source;
  const popSettings = popSettingsOf(source, pipeline, options);
  const { structuredLogs } = consumers.connection.settings;
  const log = logger ? createLog(logger, structuredLogs) : consumers.connection.log;
  const numbers = numberReaderOf(consumers.connection, options, log);
  const configHash = await configHashOf(pipeline);
  const connection = connectionOf(consumers.connection, options);
  const close = (): void => {
    if (connection !== consumers.connection) connection.http.close();
  };
  const id = await register(connection.http, {
    name,
    source_queue: source.settings.queue,
    sink_queue: pipeline.sink?.kind === 'to' ? pipeline.sink.queue : undefined,
    config_hash: configHash,
    reset: options.reset === true,
  }).catch((error: unknown) => {
    close();
    throw error;
  });
  const stopping = new AbortController();
  const abort = (): void => stopping.abort();
  if (abortSignal?.aborted) abort();
  abortSignal?.addEventListener('abort', abort);
  const { group } = popSettings;
  const query = new RegisteredQuery(connection.http, { id, configHash, group }, stopping.signal);
  const metrics = newMetrics(name, id);
  for (const warning of pipeline.reducer?.warnings ?? []) log('error', warning, { queryId: name });
  const runner = new Runner({
    consumers,
    pipeline,
    query,
    popSettings,
    numbers,
    metrics,
    stopping,
    onError,
    log,
  });
  consumers.adopt(runner);
  const ended = runner.ended.then(() => {
    abortSignal?.removeEventListener('abort', abort);
    close();
  });
  const stop = (): Promise<void> => {
    abort();
    return ended;
  };
  return { stop, metrics: () => ({ ...metrics }), [Symbol.asyncDispose]: stop };
}

function popSettingsOf(
  { settings }: Source,
  { sink }: Pipeline,
  options: StreamRunOptions,
): PopSettings & { group: string } {
  const { batchSize = 200, maxWaitMillis = 1000 } = options;
  // What `foreach` calls may not bear hundreds of calls at once.
  const { maxPartitions = sink?.kind === 'foreach' ? 4 : batchSize } = options;
  const mode = options.subscriptionMode ?? settings.subscriptionMode;
  const from = options.subscriptionFrom ?? settings.subscriptionFrom;
  return {
    queue: settings.queue,
    partition: settings.partition,
    leaseSeconds: settings.leaseSeconds,
    group: nonEmpty('consumerGroup', options.consumerGroup ?? `streams.${options.queryId}`),
    batch: wholeNumber('batchSize', batchSize, 1),
    partitions: wholeNumber('maxPartitions', maxPartitions, 1),
    timeoutMillis: wholeNumber('maxWaitMillis', maxWaitMillis, 1),
    subscriptionMode: mode === undefined ? undefined : subscriptionMode(mode),
    subscriptionFrom: from === undefined ? undefined : timestamp(from),
    conflation: (options.conflation ?? settings.conflation) || undefined,
  };
}

function numberReaderOf(
  { settings }: Connection,
  { bigInts = settings.parseJson === parseExact, queryId }: StreamRunOptions,
  log: Log,
): NumberReader | undefined {
  // A computed number that rounds to the integer looks like a copy of it, so only the input can be reported.
  const text =
    'a message has an integer beyond 2^53. Copies keep its digits, but what a function computes from it is rounded: pass bigInts: true to run()';
  if (isBuiltIn(settings.parseJson))
    return new NumberReader(bigInts, ({ transactionId }) =>
      log('error', text, { queryId, transactionId }),
    );
  if (bigInts) throw invalidArgument("bigInts cannot be combined with the client's parseJson");
  return undefined;
}

/** The client's own connection, unless the options name another URL or token for the stream routes. */
function connectionOf(client: Connection, { url, bearerToken }: StreamRunOptions): Connection {
  const { settings } = client;
  const named = url === undefined ? [] : readSettings(url).urls;
  const urls = named.every((it) => settings.urls.includes(it)) ? settings.urls : named;
  const token = bearerToken ?? settings.bearerToken;
  if (urls === settings.urls && token === settings.bearerToken) return client;
  return createConnection({ ...settings, urls, bearerToken: token }, client.platform);
}

function newMetrics(queryId: string, serverQueryId: string): StreamMetrics {
  return {
    cyclesTotal: 0,
    flushCyclesTotal: 0,
    messagesTotal: 0,
    pushItemsTotal: 0,
    stateOpsTotal: 0,
    lateEventsTotal: 0,
    errorsTotal: 0,
    lastCycleAt: null,
    lastFlushAt: null,
    lastError: null,
    queryId,
    serverQueryId,
  };
}
