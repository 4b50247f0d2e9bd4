// The file of named contexts. It may hold tokens, so only its owner can read it.

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { CliContext } from '../host.ts';
import { CliError } from './exit.ts';

/** How to reach one broker or cluster. */
export interface NamedContext {
  readonly name: string;
  /** One URL, or several separated by commas. */
  readonly url: string;
  readonly token?: string | undefined;
  /** Absolute path of a PEM file. */
  readonly ca?: string | undefined;
}

/** The content of the file. */
export interface Contexts {
  readonly current?: string | undefined;
  readonly contexts: readonly NamedContext[];
}

/** The path of the file; undefined when there is no home directory. */
export function contextsPath(env: CliContext['env'], option?: string): string | undefined {
  const home = env['HOME'] || env['USERPROFILE'];
  const directory = env['XDG_CONFIG_HOME'] || (home && join(home, '.config'));
  const usual = directory ? join(directory, 'queen-ts', 'config.json') : undefined;
  return option ?? (env['QUEEN_CONFIG'] || usual);
}

/** Reads the file. A missing or empty one has no contexts. */
export function readContexts(path: string | undefined): Contexts {
  const text = path !== undefined && existsSync(path) ? readFileSync(path, 'utf8').trim() : '';
  if (text === '') return { contexts: [] };
  try {
    const file = JSON.parse(text) as Contexts;
    if (isOptionalText(file.current) && file.contexts.every(isContext)) return file;
  } catch {
    // The parser's message would quote the file, and with it perhaps a token.
  }
  throw new CliError(`${path} is not a queen-ts configuration file: repair or remove it`);
}

/** Replaces the file atomically. */
export function writeContexts(path: string | undefined, contexts: Contexts): void {
  if (path === undefined) throw new CliError('there is no home directory: set QUEEN_CONFIG');
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const temporary = `${path}.${crypto.randomUUID()}`;
  writeFileSync(temporary, `${JSON.stringify(contexts, undefined, 2)}\n`, { mode: 0o600 });
  renameSync(temporary, path);
}

/** The context of this name. Throws if there is none. */
export function contextNamed({ contexts }: Contexts, name: string): NamedContext {
  const found = contexts.find((context) => context.name === name);
  if (found !== undefined) return found;
  const known = contexts.map((context) => context.name).join(', ');
  const fix = known === '' ? 'add it with `queen-ts config set-context`' : `use one of ${known}`;
  throw new CliError(`there is no context "${name}": ${fix}`);
}

function isContext({ name, url, token, ca }: NamedContext): boolean {
  return typeof name === 'string' && typeof url === 'string' && [token, ca].every(isOptionalText);
}

function isOptionalText(value: unknown): boolean {
  return value === undefined || typeof value === 'string';
}
