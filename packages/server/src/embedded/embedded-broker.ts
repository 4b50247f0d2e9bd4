// Starts a node in the caller's process and manages its end. Unlike the program (`run-node.ts`) it
// reads no environment, listens for no signal and never exits: a failure goes to the caller.

import { Queen } from '@queen-ts/client';
import { IGNORES_CONTEXT } from '@queen-ts/client/internal';
import { StorageError } from '@queen-ts/storage';
import { readConfig } from '../config/config.ts';
import { readBoolean } from '../config/environment.ts';
import type { Environment } from '../config/environment.ts';
import { addressText, localUrl } from '../process/banner.ts';
import { isListenError, refusalText } from '../system/refusal.ts';
import { startNode } from '../process/start-node.ts';
import type { RunningNode } from '../process/start-node.ts';
import { asError, checkCall, environmentOf, openHostLog } from './host-process.ts';
import { ownFetch } from './own-fetch.ts';

const OPTION_NAMES = ['dir', 'port', 'host', 'env', 'log', 'signal'];
const DEFAULTS: Environment = { PORT: '0', QUEEN_BIND_ADDR: '127.0.0.1', LOG_LEVEL: 'warn' };

/** Options of {@link startBroker}. `dir`, `port` and `host` override their variables in `env`. */
export interface EmbeddedBrokerOptions {
  /** The data directory. It is created if it does not exist, and only one broker can have it open. */
  readonly dir: string;
  /** The HTTP port. Default: a free one. */
  readonly port?: number | undefined;
  /** The address to listen on. Default: `127.0.0.1`. */
  readonly host?: string | undefined;
  /** Any setting of `queen-ts serve`, by its variable name. `process.env` is read only if passed. */
  readonly env?: Readonly<Record<string, string | number | boolean | undefined>> | undefined;
  /** Receives each log line. Default: standard error. `LOG_LEVEL` defaults to `warn`. */
  readonly log?: ((line: string) => void) | undefined;
  /** Aborts the start, which waits for a quorum if the node is a member of a cluster. */
  readonly signal?: AbortSignal | undefined;
}

/** A broker that serves requests. */
export interface EmbeddedBroker extends AsyncDisposable {
  /** For example `http://127.0.0.1:40123`; `https` when `QUEEN_TLS_CERT` is set. */
  readonly url: string;
  /** The `host:port` for Kafka clients; undefined unless `QUEEN_KAFKA_EMBEDDED` is set. */
  readonly kafkaAddress?: string | undefined;
  /** A client of this broker. It is closed with the broker. */
  readonly client: Queen;
  /**
   * Settles when the broker has released its port and its directory. It resolves after `close()`, and
   * rejects with the cause if the broker stopped itself, as it does when a write to the disk fails.
   * Ignoring it causes no unhandled rejection.
   */
  readonly closed: Promise<void>;
  /** Drains the workers of `client`, shuts the broker down gracefully and settles as `closed` does. */
  close(): Promise<void>;
}

/** Implements `startBroker` of `queen-ts/embed`. */
export async function startBroker(options: EmbeddedBrokerOptions): Promise<EmbeddedBroker> {
  checkCall('startBroker', options, OPTION_NAMES);
  const environment = environmentFor(options);
  const config = readConfig(environment);
  const log = openHostLog(config, environment, options.log);
  const failed = new AbortController();
  const onFailure = (error: unknown): void => {
    if (failed.signal.aborted) return;
    failed.abort(asError(error));
    log.fatal({ err: error }, 'the embedded broker failed and stops');
  };
  const signal = AbortSignal.any([failed.signal, ...(options.signal ? [options.signal] : [])]);
  signal.throwIfAborted();
  const node = await startNode(config, { log, onFailure, signal, isEmbedded: true }).catch(
    (error: unknown) => {
      failed.signal.throwIfAborted();
      throw startError(error);
    },
  );
  if (node === undefined) throw signal.reason;
  return manage(node, failed.signal);
}

function environmentFor({ dir, port, host, env }: EmbeddedBrokerOptions): Environment {
  if (typeof dir !== 'string' || dir.trim() === '') {
    throw new TypeError(
      "startBroker() needs the path of a data directory, such as { dir: './data' }; for a broker without a disk use createTestBroker() of queen-ts/testing",
    );
  }
  if (port !== undefined && !(Number.isInteger(port) && port >= 0 && port <= 65_535)) {
    throw new TypeError('startBroker(): port must be a whole number from 0 to 65535');
  }
  const overrides = { QUEEN_RAFT_DIR: dir, PORT: port, QUEEN_BIND_ADDR: host };
  const environment = { ...DEFAULTS, ...environmentOf(env), ...environmentOf(overrides) };
  // Like the HTTP port, the Kafka port is a free one by default.
  const hasKafka = readBoolean(environment, 'QUEEN_KAFKA_EMBEDDED', false);
  return hasKafka ? { QUEEN_KAFKA_ADDR: ':0', ...environment } : environment;
}

/** The standalone broker's errors name environment variables. An embedding caller needs the names of its options. */
function startError(error: unknown): unknown {
  if (error instanceof StorageError && error.code === 'DIRECTORY_LOCKED') {
    const message = `${error.summary}; remedy: stop the broker that uses it, or set dir to another directory`;
    return Object.assign(new Error(message, { cause: error }), { code: error.code });
  }
  if (!isListenError(error)) return error;
  const message = refusalText(error, { port: 'port', dir: 'dir', host: 'host' });
  return Object.assign(new Error(message, { cause: error }), { code: error.code });
}

/** @param failed aborts with the cause when the node cannot go on. */
function manage(node: RunningNode, failed: AbortSignal): EmbeddedBroker {
  const url = localUrl(node);
  const fetch =
    node.certificate && Object.assign(ownFetch(node.certificate), { [IGNORES_CONTEXT]: true });
  const client = new Queen({ url, fetch, handleSignals: false });
  const closing = Promise.withResolvers<void>();
  const failure = new Promise<never>((_resolve, reject) => {
    if (failed.aborted) reject(failed.reason);
    failed.addEventListener('abort', () => reject(failed.reason));
  });
  const shutDown = async (): Promise<void> => {
    await closing.promise;
    try {
      await client.close();
    } finally {
      if (!failed.aborted) await node.stop();
    }
  };
  const closed = Promise.race([failure, shutDown()]).catch(async (error: unknown) => {
    await node.halt(error);
    // Not awaited: handlers may run for long, and their acks have nowhere to go.
    client.close().catch(() => {});
    throw error;
  });
  closed.catch(() => {});
  const close = (): Promise<void> => {
    closing.resolve();
    return closed;
  };
  const kafkaAddress = node.kafka && addressText(node.kafka);
  return { url, kafkaAddress, client, closed, close, [Symbol.asyncDispose]: close };
}
