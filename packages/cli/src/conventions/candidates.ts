// Shell completion: what may follow in a command line, from the definitions of the commands. An argument
// or option value called `queue`, `group` or `context` is completed with the names that exist.

import { Command } from 'commander';
import type { Option } from 'commander';
import type { CliContext } from '../host.ts';
import { brokerCommand, withBroker } from './connection.ts';
import { contextsPath, readContexts } from './contexts.ts';
import { describeFailure } from './exit.ts';
import { safeText } from './text.ts';

const WORD = /(?:[^\s\\'"]|\\.|'[^']*'?|"(?:[^"\\]|\\.)*"?)+/gs;
const QUOTING = /\\(.)|'([^']*)'?|"((?:[^"\\]|\\.)*)"?/gs;

const LOOKUP_TIMEOUT_MS = 1000;
const NAMES_MAX = 1000;

/** What the complete words of a line have said. */
interface Position {
  command: Command;
  argumentCount: number;
  /** The option whose value comes next. */
  option: Option | undefined;
  readonly values: Record<string, string>;
}

/** The candidates for the last word of `line`. None means that the shell should offer files. */
export async function candidatesFor(
  program: Command,
  context: CliContext,
  line: string,
): Promise<string[]> {
  // The added character makes the last word exist even where it is empty.
  const words = (`${line}.`.match(WORD) ?? []).map((word) => word.replace(QUOTING, '$1$2$3'));
  const last = words.pop()!.slice(0, -1);
  const [, flag] = /^(--[\w-]+)=/.exec(last) ?? [];
  const before = flag === undefined ? words.slice(1) : [...words.slice(1), flag];
  const prefix = flag === undefined ? '' : `${flag}=`;
  const typed = last.slice(prefix.length);
  const candidates = await candidatesAt(context, positionAfter(program, before), typed);
  return candidates
    .filter((it) => it.startsWith(typed) && safeText(it) === it)
    .map((it) => prefix + it);
}

function positionAfter(program: Command, words: readonly string[]): Position {
  const position: Position = { command: program, argumentCount: 0, option: undefined, values: {} };
  // Shared options may stand before the command.
  const shared = brokerCommand(new Command(), 'any', '').options;
  for (const word of words) {
    const { command, option } = position;
    const child = command.commands.find((it) => [it.name(), ...it.aliases()].includes(word));
    position.option = undefined;
    if (option !== undefined) position.values[option.attributeName()] = word;
    else if (word.startsWith('-')) {
      const [flag, value] = word.split(/=(.*)/s);
      const found = [...command.options, ...shared].find(
        (it) => it.required && [it.long, it.short].includes(flag),
      );
      if (found !== undefined && value !== undefined)
        position.values[found.attributeName()] = value;
      else position.option = found;
    } else if (child === undefined) position.argumentCount += 1;
    else position.command = child;
  }
  return position;
}

async function candidatesAt(
  context: CliContext,
  { command, argumentCount, option, values }: Position,
  typed: string,
): Promise<string[]> {
  const help = command.createHelp();
  if (option === undefined && typed.startsWith('-')) {
    return help.visibleOptions(command).flatMap(({ long }) => long ?? []);
  }
  if (option === undefined && command.commands.length > 0) {
    return help.visibleCommands(command).map((it) => it.name());
  }
  const argument = command.registeredArguments[argumentCount];
  const kind = option === undefined ? argument?.name() : /<(.*)>/.exec(option.flags)?.[1];
  const choices = (option ?? argument)?.argChoices;
  if (choices !== undefined) return choices;
  try {
    return await namesOf(context, kind, { values, typed });
  } catch (error) {
    // A broker that is down must not disturb the typing.
    if (describeFailure(error) === undefined) throw error;
    return [];
  }
}

async function namesOf(
  context: CliContext,
  kind: string | undefined,
  { values, typed }: { values: Position['values']; typed: string },
): Promise<string[]> {
  if (kind === 'context') {
    return readContexts(contextsPath(context.env, values['config'])).contexts.map((it) => it.name);
  }
  if (kind !== 'queue' && kind !== 'group') return [];
  let rows: unknown;
  const options = { ...values, timeout: LOOKUP_TIMEOUT_MS, retryAttempts: 1 };
  await withBroker(context, options, async ({ queen: { admin } }) => {
    const params = { search: typed || undefined, limit: NAMES_MAX };
    rows =
      kind === 'queue'
        ? (await admin.listQueues(params))['queues']
        : await admin.listConsumerGroups();
  });
  const names = Array.isArray(rows) ? rows.map((row: { name: unknown }) => String(row.name)) : [];
  return [...new Set(names)];
}
