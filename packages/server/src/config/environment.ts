// Typed readings of environment variables. An empty value counts as absent everywhere. A value that
// does not parse is refused, never replaced by the default: a typo in a limit must not go unnoticed.
// `docker run --env-file` and its kin pass a file's quotes, `~`, CR and byte order mark on as they are.

import { homedir } from 'node:os';
import { readBoolean as readFlag } from '@queen-ts/protocol';
import { badValue } from './config-error.ts';

/** The process environment, or a stand-in for it. */
export type Environment = Readonly<Record<string, string | undefined>>;

const WHOLE_NUMBER = /^\d{1,15}$/;
const QUOTED = /^(?:"([^"]*)"|'([^']*)')$/;
const COMMENTED = /^(.*?\S)\s+#\s.*$/;
const HOME = /^(?:~|\$HOME|\$\{HOME\})(?=$|[/\\])/;

/** Members compare this secret, and during an upgrade some of them run a release that keeps its quotes. */
const KEEPS_QUOTES: ReadonlySet<string> = new Set(['QUEEN_RAFT_TOKEN']);

/** The names of the variables, as {@link readText} finds them. */
export function variableNames(environment: Environment): string[] {
  return [...new Set(Object.keys(environment).map((name) => name.trim()))];
}

/** Returns the value without surrounding white space and quotes; undefined when it is absent or empty. */
export function readText(environment: Environment, name: string): string | undefined {
  // A byte order mark sticks to the first name of a file, and `NAME = value` leaves a space on the name.
  const key = Object.hasOwn(environment, name)
    ? name
    : Object.keys(environment).find((it) => it.trim() === name);
  const text = environment[key ?? name]?.trim() ?? '';
  const value = KEEPS_QUOTES.has(name) ? text : text.replace(QUOTED, '$1$2').trim();
  return value === '' ? undefined : value;
}

/** Reads a path without a ` # comment` behind it; a leading `~` or `$HOME` is the home directory. */
export function readPath(environment: Environment, name: string): string | undefined {
  const path = readText(environment, name)?.replace(COMMENTED, '$1').replace(QUOTED, '$1$2');
  return path?.replace(HOME, () => readText(environment, 'HOME') ?? homedir());
}

/** Reads a whole number in [min, max]. Throws ConfigError on anything else. */
export function readInteger(
  environment: Environment,
  name: string,
  range: { readonly min: number; readonly max: number; readonly fallback: number },
): number {
  const text = readText(environment, name);
  if (text === undefined) return range.fallback;
  const value = Number(text);
  if (!WHOLE_NUMBER.test(text) || value < range.min || value > range.max) {
    throw badValue(name, text, `a whole number from ${range.min} to ${range.max}`);
  }
  return value;
}

/** Reads true/false, 1/0, yes/no or on/off in any case. Throws ConfigError on anything else. */
export function readBoolean(environment: Environment, name: string, fallback: boolean): boolean {
  const text = readText(environment, name);
  if (text === undefined) return fallback;
  const flag = readFlag(text);
  if (flag !== undefined) return flag;
  throw badValue(name, text, 'true/false, 1/0, yes/no or on/off');
}

/** Reads one of the words of `choices` in any case. Throws ConfigError on anything else. */
export function readChoice<T>(
  environment: Environment,
  name: string,
  choices: ReadonlyMap<string, T>,
  fallback: T,
): T {
  const text = readText(environment, name);
  if (text === undefined) return fallback;
  const value = choices.get(text.toLowerCase());
  if (value === undefined) throw badValue(name, text, `one of ${[...choices.keys()].join(', ')}`);
  return value;
}
