// The options of a client, their defaults and their checks.

import { invalidArgument } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import type { Fetch } from '../http/fetch-transport.ts';
import { bound, knownKeys, wholeNumber } from '../input/arguments.ts';
import { parseExact } from '../input/exact-json.ts';
import { SYSTEM_TIMERS } from '../platform/time.ts';
import type { Timers } from '../platform/time.ts';
import type { PushedItem } from '../produce/push-types.ts';
import type { Logger } from './log.ts';
import type { OpenTelemetryApi } from './telemetry.ts';

const STRATEGIES = ['affinity', 'round-robin', 'session'] as const;

interface Options {
  /** The broker. One of `url` and `urls` is required. */
  url: string;
  /** The nodes of a cluster. Wins over `url`. */
  urls: readonly string[];
  /** The nodes of a standby cluster. The client moves there when it is promoted, and back after a later switch. */
  standbyUrls: readonly string[];
  /** Time that one attempt may take. A long poll gets its own timeout on top. */
  timeoutMillis: number;
  /** Time that a connection attempt may take. With several `urls`, it also scales how soon a silent node is left. */
  connectTimeoutMillis: number;
  /** Attempts per node after a network error, a timeout or a 5xx response. */
  retryAttempts: number;
  /** First pause after every node has failed. It doubles up to 30 s, with jitter. */
  retryDelayMillis: number;
  /** Attempts and backoff after a 429 response. `Retry-After` wins over the backoff. */
  retry429: { maxAttempts?: number; baseMs?: number; capMs?: number };
  /** `affinity` spreads pops by queue and group, `round-robin` all requests, `session` none. */
  loadBalancingStrategy: (typeof STRATEGIES)[number];
  /** Time between the probes of a node that failed. It is tried last until one succeeds. */
  healthRetryAfterMillis: number;
  /** False keeps all attempts of a request on one node. */
  enableFailover: boolean;
  /** A token, or a function that is asked for one before every attempt. */
  bearerToken: string | (() => string | Promise<string>) | null;
  /** Sent with every request. */
  headers: Readonly<Record<string, string>>;
  /** The `Host` to present. Browsers do not allow it. */
  hostHeader: string | null;
  /** On Node: the PEM certificates to trust for `https` URLs, in place of the default ones. */
  ca: string | Uint8Array | readonly (string | Uint8Array)[] | null;
  /** On Node: stop the workers on SIGINT and SIGTERM, and exit unless the application listens too. */
  handleSignals: boolean;
  /** How long `close()`, or a signal, lets running handlers go on. Then their messages are given back. */
  closeTimeoutMillis: number;
  /** Without one, only failures that no caller can see go to the console. */
  logger: Logger | null;
  /** True calls the logger with the fields first, as pino expects. */
  structuredLogs: boolean;
  /** Messages in all buffers at which a buffered push waits. */
  bufferMaxMessages: number;
  /** Size of all unconfirmed pushes beyond which a push fails with `backpressure`. */
  maxPendingBytes: number;
  /** Gets buffered messages that could not be stored. */
  onBufferError: ((items: PushedItem[], error: QueenError) => unknown) | null;
  /** The module `@opentelemetry/api`. With it, pushes and handlers get spans, joined through message headers. */
  openTelemetry: OpenTelemetryApi | null;
  /** Queues that get no spans: names, or `prefix*`. */
  untracedQueues: readonly string[];
  /** Push requests in flight at once. With 1, all pushes are stored in the order of the calls, not only those of a partition. */
  maxPushesInFlight: number;
  /** Connections that the runtime opens at once, of which long polls leave two free. Null takes the runtime's usual limit. */
  maxConnections: number | null;
  /** Whether pushes have the binary form, which costs less. `auto`: to busy queues, while the broker accepts it. */
  binaryPush: boolean | 'auto';
  /** With `binaryPush: true`, on Node: compresses the messages of pushes and transactions. */
  pushCompression: boolean;
  /** Asks for pop responses in the binary form. `auto`: for busy workers, while it can be read. */
  framedPop: boolean | 'auto';
  /** Parses successful responses. The default gives an integer beyond 2^53 as a `bigint`, and `JSON.parse` rounds it. */
  parseJson: (text: string) => unknown;
  /** Replaces the HTTP transport. */
  fetch: Fetch;
  /** Replaces the clock. Request timeouts and the deadline of `close()` stay on real time. */
  timers: Timers;
}

/** Options of Queen MQ's client that tune mechanisms which this client does not have. */
const WITHOUT_EFFECT = ['affinityHashRing'] as const;

/** What `new Queen()` takes. An option that is undefined has its default. */
export type QueenOptions = { readonly [Name in keyof Options]?: Options[Name] | undefined } & {
  readonly [Name in (typeof WITHOUT_EFFECT)[number]]?: number | boolean | undefined;
};

/** The options of a client, complete and checked. */
export interface Settings extends Readonly<Omit<Options, 'url' | 'fetch' | 'retry429'>> {
  readonly fetch: Fetch | undefined;
  readonly retry429: Readonly<Required<Options['retry429']>>;
}

/** Defaults of {@link QueenOptions}. */
export const CLIENT_DEFAULTS = Object.freeze({
  timeoutMillis: 30_000,
  connectTimeoutMillis: 2000,
  retryAttempts: 3,
  retryDelayMillis: 1000,
  retry429: Object.freeze({ maxAttempts: 10, baseMs: 500, capMs: 30_000 }),
  loadBalancingStrategy: 'affinity',
  healthRetryAfterMillis: 5000,
  enableFailover: true,
  bearerToken: null,
  headers: Object.freeze({}),
  hostHeader: null,
  ca: null,
  handleSignals: true,
  closeTimeoutMillis: 30_000,
  logger: null,
  structuredLogs: false,
  bufferMaxMessages: 100_000,
  maxPendingBytes: 256 * 1024 * 1024,
  onBufferError: null,
  openTelemetry: null,
  untracedQueues: Object.freeze<string[]>([]),
  maxPushesInFlight: 4,
  maxConnections: null,
  binaryPush: 'auto',
  pushCompression: false,
  framedPop: 'auto',
});

const KNOWN = [
  'url',
  'urls',
  'standbyUrls',
  'fetch',
  'parseJson',
  'timers',
  ...Object.keys(CLIENT_DEFAULTS),
];

/** Reads the argument of `new Queen()`. Throws `invalid_argument`. */
export function readSettings(input: string | readonly string[] | QueenOptions): Settings {
  const options = asOptions(input);
  knownKeys('Queen', options, [...KNOWN, ...WITHOUT_EFFECT]);
  const urls = options.urls ?? (options.url === undefined ? [] : [options.url]);
  if (!Array.isArray(urls) || urls.length === 0) {
    throw invalidArgument('Queen needs the URL of a broker: pass url, or a list as urls');
  }
  const { standbyUrls = [] } = options;
  if (!Array.isArray(standbyUrls)) throw invalidArgument('standbyUrls must be a list of URLs');
  const settings: Settings = {
    ...CLIENT_DEFAULTS,
    fetch: undefined,
    parseJson: parseExact,
    timers: SYSTEM_TIMERS,
    ...withoutUndefined(options),
    urls: urls.map(baseUrl),
    standbyUrls: standbyUrls.map(baseUrl),
    retry429: { ...CLIENT_DEFAULTS.retry429, ...withoutUndefined(options.retry429 ?? {}) },
  };
  check(settings);
  return settings;
}

/** A copy of `options` that can be laid over defaults. */
function withoutUndefined<T extends object>(
  options: T,
): { [Name in keyof T]?: Exclude<T[Name], undefined> } {
  const entries = Object.entries(options).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as { [Name in keyof T]?: Exclude<T[Name], undefined> };
}

function asOptions(input: string | readonly string[] | QueenOptions | undefined): QueenOptions {
  if (typeof input === 'string') return { url: input };
  return Array.isArray(input) ? { urls: input } : ((input as QueenOptions | undefined) ?? {});
}

function baseUrl(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !['http:', 'https:'].includes(url.protocol)) {
    throw invalidArgument('a broker URL must look like http://host:port or https://host:port');
  }
  if (url.username !== '' || url.password !== '' || url.search !== '') {
    throw invalidArgument('a broker URL cannot hold credentials or a query: use bearerToken');
  }
  return url.origin + url.pathname.replace(/\/+$/, '');
}

function check(settings: Settings): void {
  if (settings.standbyUrls.some((url) => settings.urls.includes(url)))
    throw invalidArgument('a URL is in both urls and standbyUrls: list each site once');
  bound('timeoutMillis', settings.timeoutMillis, 1);
  bound('connectTimeoutMillis', settings.connectTimeoutMillis, 1);
  bound('closeTimeoutMillis', settings.closeTimeoutMillis, 0);
  bound('retryAttempts', settings.retryAttempts, 0);
  wholeNumber('retryDelayMillis', settings.retryDelayMillis, 0);
  bound('retry429.maxAttempts', settings.retry429.maxAttempts, 0);
  wholeNumber('retry429.baseMs', settings.retry429.baseMs, 0);
  wholeNumber('retry429.capMs', settings.retry429.capMs, 0);
  wholeNumber('healthRetryAfterMillis', settings.healthRetryAfterMillis, 0);
  bound('bufferMaxMessages', settings.bufferMaxMessages, 1);
  bound('maxPendingBytes', settings.maxPendingBytes, 1);
  wholeNumber('maxPushesInFlight', settings.maxPushesInFlight, 1);
  if (settings.maxConnections !== null) bound('maxConnections', settings.maxConnections, 1);
  const { untracedQueues } = settings;
  if (!Array.isArray(untracedQueues) || untracedQueues.some((it) => typeof it !== 'string'))
    throw invalidArgument('untracedQueues must be a list of names');
  if (!STRATEGIES.includes(settings.loadBalancingStrategy)) {
    throw invalidArgument(`loadBalancingStrategy must be one of ${STRATEGIES.join(', ')}`);
  }
}
