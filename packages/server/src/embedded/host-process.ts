// What the embedded broker and the test broker share as guests in the caller's process: the checks of
// the Node version and of the options, and a log that stays off standard output.

import { isError } from '@queen-ts/base';
import type { Logger } from 'pino';
import type { Config } from '../config/config.ts';
import type { Environment } from '../config/environment.ts';
import { settingsWithoutEffect } from '../config/unsupported.ts';
import { LogSink } from '../logging/log-sink.ts';
import { createLog } from '../logging/log.ts';
import { nodeVersionProblem } from '../process/node-version.ts';

/** Throws unless the broker can run on this Node and `options` is an object of `known` keys. */
export function checkCall(name: string, options: unknown, known: readonly string[]): void {
  const problem = nodeVersionProblem(process.versions.node);
  if (problem !== undefined) throw new Error(`${name}() ${problem}`);
  const expected = `an object with the options ${known.join(', ')}`;
  if (typeof options !== 'object' || options === null) {
    throw new TypeError(`${name}() takes ${expected}`);
  }
  const unknown = Object.keys(options).find((key) => !known.includes(key));
  if (unknown !== undefined) {
    throw new TypeError(`${name}() has no option ${JSON.stringify(unknown)}; it takes ${expected}`);
  }
}

/** Copies the `env` option. Numbers and booleans, which JavaScript callers will pass, become text. */
export function environmentOf(
  env: Readonly<Record<string, string | number | boolean | undefined>> = {},
): Environment {
  const entries = Object.entries(env).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]));
}

/** Opens the log, on standard error unless `write` is given, and reports settings without effect. */
export function openHostLog(
  config: Config,
  environment: Environment,
  write?: (line: string) => void,
): Logger {
  const log = createLog(config, write === undefined ? new LogSink(process.stderr) : { write });
  const names = settingsWithoutEffect(environment);
  if (names.length > 0) log.warn({ names }, 'settings without effect in this build');
  return log;
}

/** Returns `error` if it is an Error, and wraps it otherwise. */
export function asError(error: unknown): Error {
  return isError(error) ? error : new Error(String(error), { cause: error });
}
