// `queen-ts push`: messages from JSON or CSV, in order. A file is checked as a whole before its first
// message is sent; a pipe is sent as it arrives.

import { setTimeout as sleep } from 'node:timers/promises';
import { ConflictError, QueenError } from '@queen-ts/client';
import type { PushResult, Queen } from '@queen-ts/client';
import { InvalidArgumentError, Option } from 'commander';
import type { Command } from 'commander';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { Progress } from '../conventions/progress.ts';
import { listOf, plural } from '../conventions/text.ts';
import {
  addPair,
  parseCount,
  parseDuration,
  parseName,
  parseTime,
  wholeNumber,
} from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { readEach, sourceOf } from '../input/lines.ts';
import type { Line, Source } from '../input/lines.ts';
import { FORMATS, openPayloads } from '../input/payloads.ts';
import type { FormatOptions, Payloads } from '../input/payloads.ts';
import { readItem } from '../input/push-items.ts';
import type { Item, ItemOptions } from '../input/push-items.ts';
import { checkItem } from '../input/push-limits.ts';
import type { PushLimits } from '../input/push-limits.ts';

interface PushOptions extends ConnectionOptions, ItemOptions, FormatOptions {
  readonly file?: string;
  readonly data?: string;
  readonly batch: number;
  readonly skip?: number;
  readonly expectedOffset?: number;
  readonly dryRun?: boolean;
}

/** What to push, and where. */
interface Job {
  readonly queue: string;
  readonly source: Source;
  readonly options: PushOptions;
}

/** A message, and the line on which it begins. */
interface LineItem {
  readonly line: Line;
  readonly item: Item & { readonly expectedOffset?: number };
}

/** A file whose messages take less memory than this is read only once. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

/** The memory of a message besides its text, roughly. */
const ITEM_BYTES = 256;

/** The messages of an input, in the groups in which they are sent. */
interface Batches {
  readonly format: Payloads['format'];
  readonly batches: AsyncIterable<LineItem[]> | Iterable<LineItem[]>;
}

/** Adds the command. */
export function addPush(program: Command, context: CliContext): void {
  const command = brokerCommand(program, 'push', 'push JSON or CSV from a file or standard input')
    .argument('<queue>', 'created if it does not exist', parseName)
    .argument('[file]', 'JSON lines, a JSON array, or CSV (default: standard input)')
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
    .option(
      '--delay <duration>',
      'keep the messages out of their partitions this long',
      parseDuration,
    )
    .addOption(
      new Option('--deliver-at <time>', 'or until this time, such as 2027-01-31T12:00:00Z')
        .argParser(parseDate)
        .conflicts('delay'),
    )
    .addOption(
      new Option('--expected-offset <offset>', 'push only if the first message gets this offset')
        .argParser(wholeNumber(0, Number.MAX_SAFE_INTEGER))
        .conflicts(['partitionKey', 'delay', 'deliverAt']),
    )
    .option(
      '--priority <number>',
      'from 0 to 9; their partitions go before lower ones',
      wholeNumber(0, 9),
    )
    .option('--envelope', 'lines are {"data", "partition", "transactionId", "headers"}')
    .addOption(new Option('--format <format>', 'of the input (default: detected)').choices(FORMATS))
    .option('--delimiter <character>', 'of CSV, or "tab" (default: detected)', parseDelimiter)
    .option(
      '--type <column=type>',
      'read a CSV column as number, boolean or json; may be repeated',
      addPair,
    )
    .addOption(
      new Option('--decimal <mark>', 'of the numbers in CSV (default: .)').choices(['.', ',']),
    )
    .option('--batch <count>', 'most messages in one request', parseCount, 1000)
    .option('--from-line <number>', 'skip the lines before this one', parseCount)
    .option('--skip <count>', 'skip this many messages', parseCount)
    .option('--dry-run', 'check the input and push nothing')
    .action((queue: string, file: string | undefined, options: PushOptions) => {
      if (options.expectedOffset !== undefined && options.envelope && !options.partition) {
        throw new CliError('--expected-offset is for one partition: name it with --partition');
      }
      const source = inputOf(context, file, options);
      // What is typed is one value on each line.
      const isTyped = options.data !== undefined || isTerminal(context, source);
      const format = options.format ?? (isTyped ? 'jsonl' : undefined);
      return withBroker(context, options, (session) =>
        push(context, session, { queue, source, options: { ...options, format } }),
      );
    });
  withExamples(command, [
    `queen-ts push orders --partition customer-7 --data '{"id":1}'`,
    'queen-ts push orders orders.jsonl --partition-key customer --id-key id',
    'queen-ts push orders orders.csv --partition-key customer --type amount=number',
    'queen-ts tail orders --all -o ndjson | queen-ts push orders-copy --envelope',
  ]);
}

function parseDelimiter(text: string): string {
  if (text === 'tab' || text === '\\t') return '\t';
  if (/^[^"\r\n]$/u.test(text)) return text;
  throw new InvalidArgumentError('Use one character other than a quote, or "tab".');
}

/** `parseTime` also reads an age, which would be due at once. */
function parseDate(text: string): string {
  if (/^\d{4}-/.test(text)) return parseTime(text);
  throw new InvalidArgumentError('Use a time such as 2027-01-31T12:00:00Z, or pass --delay.');
}

function isTerminal({ terminal, readInput }: CliContext, source: Source): boolean {
  return source.open === readInput && terminal.isInput;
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

async function push(context: CliContext, session: Session, job: Job): Promise<void> {
  const { queen, out } = session;
  const { queue, source, options } = job;
  const progress = new Progress(context);
  const totals = { queue, queued: 0, duplicates: 0 };
  const isFile = source.sizeBytes !== undefined;
  if (isTerminal(context, source)) out.note('Reading one JSON value per line. End with Ctrl-D.');
  let input: Batches | undefined;
  if (isFile || options.dryRun === true) {
    const { valid, kept } = await check(session, job, progress).finally(() => progress.clear());
    input = kept;
    if (options.dryRun === true) {
      const sentence = `Would push ${plural(valid, 'message')} to ${queue}.`;
      return out.result({ queue, valid, dryRun: true }, sentence);
    }
  }
  if (input === undefined) {
    // The check of a file has printed the remarks.
    const payloads = await openPayloads(source, options, (text) => isFile || out.note(text));
    const batches = batchesOf(job, payloads);
    // A read of a pipe may never end, and would then keep the command from failing.
    input = { format: payloads.format, batches: isFile ? readAhead(batches) : batches };
  }
  let lastLine = 0;
  try {
    // A pipe may block for ever, so there a signal must end the process as usual.
    const signal = isFile ? context.interrupts() : undefined;
    for await (const batch of input.batches) {
      if (signal?.aborted === true) throw new CliError('interrupted', EXIT.INTERRUPTED);
      for await (const part of send(queen, queue, batch)) {
        const queued = part.results.filter(({ status }) => status !== 'duplicate').length;
        totals.queued += queued;
        totals.duplicates += part.results.length - queued;
        lastLine = part.lastLine;
      }
      progress.update(`Pushed ${plural(totals.queued, 'message')}${percentOf(source, batch)}`);
    }
  } catch (error) {
    progress.clear();
    const storedCount = (options.skip ?? 0) + totals.queued + totals.duplicates;
    const isByLine = input.format === 'jsonl' && options.skip === undefined;
    const resume = isByLine ? `--from-line ${lastLine + 1}` : `--skip ${storedCount}`;
    const { expectedOffset } = options;
    const condition =
      expectedOffset === undefined
        ? ''
        : ` --expected-offset ${expectedOffset + totals.queued + totals.duplicates}`;
    if (lastLine > 0)
      out.note(`The input is stored up to line ${lastLine}. Resume with ${resume}${condition}.`);
    if (error instanceof QueenError && !error.outcomeKnown) {
      out.note('The last request may have been stored. With --id-key, a repeat is deduplicated.');
    }
    throw error;
  }
  progress.clear();
  const skipped =
    totals.duplicates === 0 ? '' : `, skipped ${plural(totals.duplicates, 'duplicate')}`;
  const verb = (options.delay ?? 0) > 0 || options.deliverAt !== undefined ? 'Scheduled' : 'Pushed';
  out.result(totals, `${verb} ${plural(totals.queued, 'message')} to ${queue}${skipped}.`);
  if (lastLine === 0) context.setExitCode(EXIT.NOTHING);
}

/** Reads the whole input. Returns the number of messages, and the messages if they are few enough. */
async function check(
  session: Session,
  job: Job,
  progress: Progress,
): Promise<{ valid: number; kept: Batches | undefined }> {
  const { source, options } = job;
  // One message is stored or refused as a whole, so the broker can check it.
  const isAtomic = options.data !== undefined && options.dryRun !== true;
  const limits = isAtomic ? undefined : await readLimits(session, options);
  const payloads = await openPayloads(source, options, (text) => {
    progress.clear();
    session.out.note(text);
  });
  let [valid, keptBytes] = [0, 0];
  let batches: LineItem[][] | undefined = options.dryRun === true ? undefined : [];
  for await (const batch of batchesOf(job, payloads, limits)) {
    valid += batch.length;
    for (const { line } of batch) keptBytes += ITEM_BYTES + line.text.length;
    if (keptBytes > KEPT_BYTES_MAX || source.sizeBytes! > KEPT_BYTES_MAX) batches = undefined;
    batches?.push(batch);
    progress.update(`Checked ${plural(valid, 'message')}${percentOf(source, batch)}`);
  }
  return { valid, kept: batches && { format: payloads.format, batches } };
}

/** Reads the next value while the caller waits for the broker. */
async function* readAhead<T>(values: AsyncGenerator<T>): AsyncGenerator<T> {
  try {
    for (let next = await values.next(); next.done !== true;) {
      // By then the request has left.
      const ahead = sleep(0).then(() => values.next());
      ahead.catch(() => {});
      yield next.value;
      next = await ahead;
    }
  } finally {
    await values.return(undefined);
  }
}

/** A dry run also works without a broker. A token that is refused here is reported by the push. */
async function readLimits({ queen, out }: Session, { dryRun }: PushOptions): Promise<PushLimits> {
  const caller = await queen.admin.getCaller().catch((error: unknown) => {
    if (!(error instanceof QueenError) || (error.status === undefined && dryRun !== true))
      throw error;
  });
  if (caller?.pushLimits === undefined && dryRun === true) {
    out.note(
      'The broker did not name its limits, so the sizes of messages and headers are not checked.',
    );
  }
  return caller?.pushLimits;
}

async function* batchesOf(
  { queue, source, options }: Job,
  { values, format }: Payloads,
  limits?: PushLimits,
): AsyncGenerator<LineItem[]> {
  let skipsLeft = options.skip ?? 0;
  let nextOffset = options.expectedOffset;
  const chunks = readEach(source, values, (line) => {
    if ((skipsLeft -= 1) >= 0) return undefined;
    const item = readItem(line.text, options, format === 'csv');
    checkItem(queue, item, limits);
    // Each message has a condition, so that nobody can write between two batches.
    return {
      line,
      item: nextOffset === undefined ? item : { ...item, expectedOffset: nextOffset++ },
    };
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
    if (!(error instanceof QueenError) || error instanceof ConflictError) throw error;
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
