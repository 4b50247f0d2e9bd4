// `queen-ts push`: messages from JSON lines, in order. A file is checked as a whole before its first
// line is sent; a pipe is sent as it arrives.

import { QueenError } from '@queen-ts/client';
import type { PushResult, Queen } from '@queen-ts/client';
import { Option } from 'commander';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { Progress } from '../conventions/progress.ts';
import { listOf, plural } from '../conventions/text.ts';
import { addPair, parseCount, parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { readJsonLines } from '../input/json-lines.ts';
import { sourceOf } from '../input/lines.ts';
import type { Source } from '../input/lines.ts';
import { readItem } from '../input/push-items.ts';
import type { ItemOptions, LineItem } from '../input/push-items.ts';

const HINT = "write one JSON value on each line; `jq -c '.[]'` converts an array";

interface PushOptions extends ConnectionOptions, ItemOptions {
  readonly file?: string;
  readonly data?: string;
  readonly batch: number;
  readonly fromLine?: number;
  readonly dryRun?: boolean;
}

/** Adds the command. */
export function addPush(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'push', 'push JSON lines from a file or standard input')
    .argument('<queue>', 'created if it does not exist', parseName)
    .argument('[file]', 'one payload on each line (default: standard input)')
    .option('-f, --file <file>', 'the same as the argument')
    .option('-d, --data <json>', 'push this one payload')
    .option('-p, --partition <name>', 'the partition of all messages', parseName)
    .addOption(
      new Option('--partition-key <field>', 'take the partition from a field, such as user.id')
        .argParser(parseName)
        .conflicts('partition'),
    )
    .option('--id-key <field>', 'take the transaction id from a field, to deduplicate', parseName)
    .option('-H, --header <name=value>', 'add a header; may be repeated', addPair)
    .option('--envelope', 'lines are {"data", "partition", "transactionId", "headers"}')
    .option('--batch <count>', 'most messages in one request', parseCount, 1000)
    .option('--from-line <number>', 'skip the lines before this one', parseCount)
    .option('--dry-run', 'check the input and push nothing')
    .action((queue: string, file: string | undefined, options: PushOptions) => {
      const source = inputOf(context, file, options);
      return withBroker(context, options, (session) =>
        push(context, session, { queue, source, options }),
      );
    });
  withExamples(command, [
    `queen-ts push orders --partition customer-7 --data '{"id":1}'`,
    'queen-ts push orders orders.jsonl --partition-key customer --id-key id',
    'queen-ts tail orders --all -o ndjson | queen-ts push orders-copy --envelope',
  ]);
}

function inputOf(context: CliContext, file: string | undefined, options: PushOptions): Source {
  const { data } = options;
  if ([file, options.file, data].filter((given) => given !== undefined).length > 1) {
    throw new CliError('there is more than one input: pass one file, or --data');
  }
  if (data === undefined) return sourceOf(context, file ?? options.file);
  // A tab is white space between tokens, and like a line break is refused inside a string.
  const bytes = Buffer.from(data.replaceAll(/[\r\n]/g, '\t'));
  return { name: '--data', sizeBytes: bytes.length, open: () => [bytes] };
}

async function push(
  context: CliContext,
  { queen, out }: Session,
  { queue, source, options }: { queue: string; source: Source; options: PushOptions },
): Promise<void> {
  const progress = new Progress(context);
  const totals = { queue, queued: 0, duplicates: 0 };
  let lastLine = 0;
  try {
    if (source.sizeBytes === undefined && context.terminal.isInput) {
      out.note('Reading one JSON value per line. End with Ctrl-D.');
    }
    if (source.sizeBytes !== undefined || options.dryRun === true) {
      const valid = await check(source, options, progress);
      if (options.dryRun === true) {
        const sentence = `Would push ${plural(valid, 'message')} to ${queue}.`;
        return out.result({ queue, valid, dryRun: true }, sentence);
      }
    }
    // A pipe may block for ever, so there a signal must end the process as usual.
    const signal = source.sizeBytes === undefined ? undefined : context.interrupts();
    for await (const batch of batchesOf(source, options)) {
      if (signal?.aborted === true) throw new CliError('interrupted', EXIT.INTERRUPTED);
      for await (const part of send(queen, queue, batch)) {
        const queued = part.results.filter(({ status }) => status === 'queued').length;
        totals.queued += queued;
        totals.duplicates += part.results.length - queued;
        lastLine = part.lastLine;
      }
      progress.update(`Pushed ${plural(totals.queued, 'message')}${percentOf(source, batch)}`);
    }
  } catch (error) {
    progress.clear();
    if (lastLine > 0) {
      out.note(
        `The input is stored up to line ${lastLine}. Resume with --from-line ${lastLine + 1}.`,
      );
    }
    if (error instanceof QueenError && !error.outcomeKnown) {
      out.note('The last request may have been stored. With --id-key, a repeat is deduplicated.');
    }
    throw error;
  }
  progress.clear();
  const skipped =
    totals.duplicates === 0 ? '' : `, skipped ${plural(totals.duplicates, 'duplicate')}`;
  out.result(totals, `Pushed ${plural(totals.queued, 'message')} to ${queue}${skipped}.`);
  if (lastLine === 0) context.setExitCode(EXIT.NOTHING);
}

/** Reads the whole input and returns the number of messages. */
async function check(source: Source, options: PushOptions, progress: Progress): Promise<number> {
  let valid = 0;
  let isArray = false;
  for await (const batch of batchesOf(source, options)) {
    valid += batch.length;
    isArray = /^\[\s*\{/.test(batch[0]!.line.text);
    progress.update(`Checked ${plural(valid, 'line')}${percentOf(source, batch)}`);
  }
  progress.clear();
  if (valid === 1 && isArray && options.data === undefined && source.sizeBytes !== undefined) {
    const fix =
      "for a message per element, pipe it through `jq -c '.[]'`; for one message, pipe it as it is";
    throw new CliError(`${source.name} holds a single JSON array: ${fix}`);
  }
  return valid;
}

async function* batchesOf(source: Source, options: PushOptions): AsyncGenerator<LineItem[]> {
  const chunks = readJsonLines(source, {
    read: (value, line) => readItem(value, line, options),
    hint: HINT,
    fromLine: options.fromLine,
  });
  for await (const items of chunks) {
    for (let i = 0; i < items.length; i += options.batch) yield items.slice(i, i + options.batch);
  }
}

/**
 * Pushes a batch and yields each part that was stored. A batch that is refused as a whole is halved, which
 * finds the line at fault and gets around a limit on the size of a request.
 */
async function* send(
  queen: Queen,
  queue: string,
  batch: readonly LineItem[],
): AsyncGenerator<{ lastLine: number; results: PushResult[] }> {
  const numbers = batch.map(({ line }) => line.number);
  const lastLine = numbers.at(-1)!;
  try {
    yield { lastLine, results: await queen.queue(queue).push(batch.map(({ item }) => item)) };
  } catch (error) {
    if (!(error instanceof QueenError)) throw error;
    const results = error.results as PushResult[] | undefined;
    if (results !== undefined) {
      const refused = numbers.filter((_, i) => results[i]?.status === 'error');
      const others =
        refused.length < batch.length ? `; the others up to ${lastLine} are stored` : '';
      throw new CliError(`line ${listOf(refused)}: ${error.message}${others}`);
    }
    if (![400, 413].includes(error.status ?? 0) && error.code !== 'invalid_argument') throw error;
    if (batch.length === 1) throw new CliError(`line ${lastLine}: ${error.message}`);
    yield* send(queen, queue, batch.slice(0, batch.length >> 1));
    yield* send(queen, queue, batch.slice(batch.length >> 1));
  }
}

function percentOf({ sizeBytes }: Source, batch: readonly LineItem[]): string {
  if (sizeBytes === undefined) return '';
  return ` (${Math.min(100, Math.floor((100 * batch.at(-1)!.line.endBytes) / sizeBytes))}%)`;
}
