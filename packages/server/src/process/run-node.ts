// The life of the process: reads the configuration, starts a node, stops it in order when asked to, and
// turns failures into an exit code. 0 after a signal, 1 after a refusal to start or a failure.

import { HistoryConflictError } from '@queen-ts/cluster';
import { StorageError } from '@queen-ts/storage';
import { channel } from 'node:diagnostics_channel';
import type { Logger } from 'pino';
import { readConfig } from '../config/config.ts';
import type { Config } from '../config/config.ts';
import { readDataDirectory } from '../config/data-directory.ts';
import { settingsWithoutEffect } from '../config/unsupported.ts';
import { addressText, banner, localUrl } from './banner.ts';
import { collectNearLimit } from '../system/dead-buffers.ts';
import { standardOutputSink } from '../logging/log-sink.ts';
import type { LogSink } from '../logging/log-sink.ts';
import { createLog } from '../logging/log.ts';
import { refusalText } from '../system/refusal.ts';
import { returnSpareMemory } from '../system/spare-memory.ts';
import { tuneHttpThread, tuneRuntime } from '../system/tune-runtime.ts';
import { startNode } from './start-node.ts';
import type { RunningNode } from './start-node.ts';
import type { StopSignals } from './stop-signals.ts';

/** How long a graceful exit waits for a slow reader of the log. */
const FLUSH_MS_MAX = 1000;

/** Runs a node until a signal or a failure ends the process. */
export async function runNode(stop: StopSignals): Promise<void> {
  tuneRuntime();
  tuneHttpThread();
  const sink = standardOutputSink();
  let config: Config;
  let log: Logger;
  let node: RunningNode | undefined;
  let isRunning = false;
  const onFailure = (error: unknown): void => (isRunning ? fail(log, sink, error) : refuse(error));
  process.on('uncaughtException', onFailure);
  process.on('unhandledRejection', onFailure);
  try {
    config = readConfig(process.env);
    log = createLog(config, sink);
    stop.logTo(log);
    if (config.memoryShare < 1) collectNearLimit(config.memoryLimitBytes!);
    node = await startNode(config, { log, onFailure, signal: stop.signal });
  } catch (error) {
    refuse(error);
  }
  if (node === undefined) return ended(log, sink);
  isRunning = true;
  returnSpareMemory();
  announce(node, config, log);
  // The `queen-ts` launcher subscribes to this (scripts/launcher-link.mjs).
  channel('queen-ts:ready').publish({ url: localUrl(node) });
  await aborted(stop.signal);
  try {
    await node.stop();
  } catch (error) {
    fail(log, sink, error);
  }
  await ended(log, sink);
}

function aborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

/** Ends a process that has stopped in order. */
async function ended(log: Logger, sink: LogSink): Promise<never> {
  log.info('stopped');
  await sink.flushed(FLUSH_MS_MAX);
  process.exit(0);
}

/** Ends a process that could not start. */
function refuse(error: unknown): never {
  process.stderr.write(`queen-ts: ${refusalText(error)}\n`);
  process.exit(1);
}

/** Says on standard output that the node serves, and what an operator should know. */
function announce(node: RunningNode, config: Config, log: Logger): void {
  const { address, dataDirectory, isNew } = node;
  const tls = node.certificate !== undefined;
  const kafka = node.kafka && addressText(node.kafka);
  if (config.logJson) log.info({ ...address, tls, kafka, dataDirectory, isNew }, 'listening');
  else process.stdout.write(banner({ ...node, nodeId: config.nodeId }));
  const { used, meant } = readDataDirectory(process.env);
  if (used !== meant) {
    const message =
      'QUEEN_RAFT_DIR is taken literally, because that directory holds data: stop the node and move it';
    log.warn({ used, meant }, message);
  }
  const names = settingsWithoutEffect(process.env);
  if (names.length > 0) log.warn({ names }, 'settings without effect in this build');
}

/** Ends the process: nothing may be acknowledged any more. */
function fail(log: Logger, sink: LogSink, error: unknown): never {
  const message = 'fatal error: this node is exiting';
  if (error instanceof StorageError)
    log.fatal({ code: error.code, reason: error.message }, message);
  else if (error instanceof HistoryConflictError)
    log.fatal({ reason: refusalText(error) }, message);
  else log.fatal({ err: error }, message);
  if (sink.isBehind) process.stderr.write(`queen-ts: ${message}: ${refusalText(error)}\n`);
  process.exit(1);
}
