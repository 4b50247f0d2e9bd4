// Which broker a command talks to. Options win over variables, and variables over the current
// context. A context's token is only ever sent to that context's URL.

import { readFileSync } from 'node:fs';
import { Queen } from '@queen-ts/client';
import { Option } from 'commander';
import type { Command } from 'commander';
import { format } from 'node:util';
import type { CliContext } from '../host.ts';
import { contextNamed, contextsPath, readContexts } from './contexts.ts';
import type { NamedContext } from './contexts.ts';
import { CliError, EXIT } from './exit.ts';
import { parseJson } from './json.ts';
import { Output, withOutput } from './output.ts';
import type { OutputOptions } from './output.ts';
import { parseDuration, parseName } from './values.ts';

const DEFAULT_URL = 'http://127.0.0.1:6632';

/** Rides out an election, and still reports a broker that is down within about two seconds. */
const RETRY_ATTEMPTS = 4;
const RETRY_DELAY_MS = 250;

const SHARED_OPTION = /^(?:--(?:url|server|token|ca|context|config|timeout|output)|-o)(=|$)/;

/** The parsed options of {@link brokerCommand}. */
export interface ConnectionOptions extends OutputOptions {
  readonly url?: string;
  readonly server?: string;
  readonly token?: string;
  readonly ca?: string;
  readonly context?: string;
  readonly config?: string;
  /** In milliseconds. */
  readonly timeout?: number;
}

/** What a command, and not its user, chooses. */
interface ClientChoices {
  readonly retryAttempts?: number;
  /** The other site, for a command that outlasts a promotion. */
  readonly standbyUrls?: readonly string[] | undefined;
  /** PEM text to trust, for a second cluster of the same command. */
  readonly authorities?: string | undefined;
  /** Replaces the parser that leaves payloads as text, if the command or the SDK looks into them. */
  readonly parseJson?: (text: string) => unknown;
}

/** A broker or cluster, and the credentials for it. */
export interface Target {
  readonly urls: readonly string[];
  readonly token: string | undefined;
  /** PEM text. */
  readonly ca: string | undefined;
}

/** What the action of a command works with. */
export interface Session {
  readonly queen: Queen;
  /** Returns one more client for each URL. They are closed with the session. */
  readonly connectEach: () => Queen[];
  readonly out: Output;
  readonly target: Target;
}

/** Adds a command with the connection and output options. `usage` is its name and arguments. */
export function brokerCommand(parent: Command, usage: string, description: string): Command {
  const command = parent
    .command(usage)
    .description(description)
    .optionsGroup('Connection and output:')
    .option('--url <urls>', `broker, or members with commas (QUEEN_URL, ${DEFAULT_URL})`, parseName)
    .addOption(new Option('--server <urls>').argParser(parseName).conflicts('url').hideHelp())
    .option('--token <jwt>', 'bearer token (QUEEN_TOKEN)')
    .option('--ca <file>', 'PEM certificates to trust for https (QUEEN_CA)', parseName)
    .option('--context <context>', 'named context (QUEEN_CONTEXT)', parseName)
    .option('--config <file>', 'file of the contexts (QUEEN_CONFIG)', parseName)
    .option(
      '--timeout <duration>',
      'limit for one request, 0 for none (default: 30s)',
      parseDuration,
    );
  return withOutput(command).optionsGroup('Options:');
}

/** Lets shared options stand before the command, as in `queen-ts --context prod queue list`. */
export function withLeadingOptionsLast(args: readonly string[]): readonly string[] {
  let count = 0;
  for (let match; (match = SHARED_OPTION.exec(args[count] ?? '')) !== null;) {
    count += match[1] === '=' ? 1 : 2;
  }
  if (count >= args.length) return args;
  const rest = args.slice(count);
  rest.splice(rest.includes('--') ? rest.indexOf('--') : rest.length, 0, ...args.slice(0, count));
  return rest;
}

/** Runs `action` with a client, and closes the client afterwards. */
export async function withBroker(
  context: CliContext,
  options: ConnectionOptions & ClientChoices,
  action: (session: Session) => Promise<void>,
): Promise<void> {
  const target = resolveTarget(context, options);
  let isForeign = false;
  const log = (...parts: unknown[]): void => context.writeError(`${format(...parts)}\n`);
  const verbose = context.env['QUEEN_CLIENT_LOG'] === 'true' ? log : (): void => {};
  const connect = (urls: readonly string[], standbyUrls?: readonly string[]): Queen =>
    new Queen({
      retryAttempts: options.retryAttempts ?? RETRY_ATTEMPTS,
      retryDelayMillis: RETRY_DELAY_MS,
      parseJson: (text) => {
        isForeign ||= !/^\s*[[{]/.test(text);
        return (options.parseJson ?? parseJson)(text);
      },
      urls,
      standbyUrls,
      bearerToken: target.token,
      ca: options.authorities ?? target.ca,
      timeoutMillis: options.timeout === 0 ? Infinity : options.timeout,
      fetch: context.fetch,
      handleSignals: false,
      logger: { info: verbose, warn: verbose, error: log },
    });
  const queen = connect(target.urls, options.standbyUrls);
  const clients = [queen];
  const connectEach = (): Queen[] => {
    const added = target.urls.map((url) => connect([url]));
    clients.push(...added);
    return added;
  };
  try {
    await action({ queen, connectEach, out: new Output(context, options), target });
  } catch (error) {
    if (!isForeign) throw error;
    const message = `${target.urls.join(', ')} did not respond with JSON: check that the URL is that of a broker`;
    throw new CliError(message, EXIT.BROKER);
  } finally {
    await Promise.all(clients.map((client) => client.close()));
  }
}

/** Combines options, variables and the context. */
function resolveTarget({ env }: CliContext, options: ConnectionOptions): Target {
  // A context that is named on the command line is more specific than any variable.
  const variable = (name: string): string | undefined =>
    (options.context === undefined && env[name]?.trim()) || undefined;
  const url = options.url ?? options.server ?? variable('QUEEN_URL') ?? variable('QUEEN_SERVER');
  if (url !== undefined && options.context !== undefined) {
    throw new CliError('--url and --context both name a broker: pass one of them');
  }
  const named = url === undefined ? selectContext(env, options) : undefined;
  const token = (options.token ?? variable('QUEEN_TOKEN') ?? named?.token)?.trim() || undefined;
  if (token !== undefined && !/^[!-~]+$/.test(token)) {
    throw new CliError('the token has white space or other invalid characters: pass the JWT alone');
  }
  const caPath = options.ca ?? variable('QUEEN_CA') ?? named?.ca;
  return {
    urls: parseUrls(url ?? named?.url ?? DEFAULT_URL),
    token,
    ca: caPath === undefined ? undefined : readAuthorities(caPath),
  };
}

/** Splits a list of URLs. `host:port` means plain HTTP. */
export function parseUrls(list: string): string[] {
  return list.split(',').map((item) => {
    const text = item.includes('://') ? item.trim() : `http://${item.trim()}`;
    const url = URL.canParse(text) ? new URL(text) : undefined;
    if (url === undefined || !/^https?:$/.test(url.protocol)) {
      throw new CliError('a broker URL must look like http://host:port or https://host:port');
    }
    if (url.username + url.password + url.search !== '') {
      throw new CliError('a broker URL cannot hold credentials or a query: use --token');
    }
    return text.replace(/\/+$/, '');
  });
}

function selectContext(
  env: CliContext['env'],
  options: ConnectionOptions,
): NamedContext | undefined {
  const file = readContexts(contextsPath(env, options.config));
  const name = options.context ?? (env['QUEEN_CONTEXT'] || file.current);
  return name === undefined ? undefined : contextNamed(file, name);
}

/** The PEM text of a file of certificates. */
export function readAuthorities(path: string): string {
  const text = readFileSync(path, 'utf8');
  if (text.includes('BEGIN CERTIFICATE')) return text;
  throw new CliError(`${path} holds no certificate: --ca needs a PEM file`);
}
