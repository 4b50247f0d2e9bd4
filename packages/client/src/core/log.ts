// Logging. Only messages and plain fields are logged, never options, tokens or payloads.

import { isPermitted } from '../platform/permissions.ts';

/** What a terminal or a log viewer would act on. */
const CONTROLS = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Those of them that `console` does not escape in the fields of an object. */
const SEPARATORS = /[\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

type LogMethod = (first: never, second: never) => unknown;

/** A logger such as `console`, or pino with `structuredLogs`. */
export interface Logger {
  readonly info: LogMethod;
  readonly warn: LogMethod;
  readonly error: LogMethod;
  readonly debug?: LogMethod | undefined;
}

/** `warn` is for failures that the SDK handles, `error` for those that no caller would see. */
export type Log = (level: 'warn' | 'error', message: string, fields: object) => void;

/** Without a logger, errors go to the console, and warnings only with `QUEEN_CLIENT_LOG=true`. */
export function createLog(logger: Logger | null, isStructured: boolean): Log {
  const isVerbose = logger !== null || environment('QUEEN_CLIENT_LOG') === 'true';
  const target = (logger ?? console) as Record<'warn' | 'error', (...args: unknown[]) => unknown>;
  return (level, message, fields) => {
    if (level === 'warn' && !isVerbose) return;
    try {
      if (isStructured) target[level](fields, `queen: ${message}`);
      else {
        const rest = Object.keys(fields).length === 0 ? [] : [escapedFields(fields)];
        target[level](`queen: ${escaped(message, CONTROLS)}`, ...rest);
      }
    } catch {
      // A broken logger must not stop a worker or lose an ack.
    }
  };
}

function escapedFields(fields: object): object {
  const entries = Object.entries(fields).map(([name, value]: [string, unknown]) => [
    name,
    typeof value === 'string' ? escaped(value, SEPARATORS) : value,
  ]);
  return Object.fromEntries(entries) as object;
}

function escaped(text: string, characters: RegExp): string {
  return text.replace(characters, (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** An environment variable; undefined in a browser, and where it may not be read. */
export function environment(name: string): string | undefined {
  if (!isPermitted({ name: 'env', variable: name })) return undefined;
  return (globalThis as { process?: { env?: Record<string, string> } }).process?.env?.[name];
}
