// The numbered lines of a file or of standard input, in bounded memory. It reads UTF-8, and UTF-16
// with a byte order mark, with any kind of line ending.

import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { isUtf8 } from 'node:buffer';
import { createReadStream, statSync } from 'node:fs';
import { CliError } from '../conventions/exit.ts';
import type { CliContext } from '../host.ts';

const CHUNK_BYTES = 512 * 1024;
const PEEK_LINES_MAX = 1_000_000;
const LINE_FEED = 0x0a;
const RETURN = 0x0d;
const LINE_END = /\r\n?|\n/;

/** The longest line, row or value that is held as a whole. */
export const LINE_BYTES_MAX = 64 * 1024 * 1024;

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Where input comes from. */
export interface Source {
  /** For messages. */
  readonly name: string;
  /** Known only for a regular file, which can also be read twice. */
  readonly sizeBytes: number | undefined;
  readonly open: () => Chunks;
}

/** One line, without its ending. */
export interface Line {
  /** From 1. */
  readonly number: number;
  readonly text: string;
  /** Input read up to the end of this line, roughly. */
  readonly endBytes: number;
  /** This is a part of a line beyond the limit, and the next part follows. */
  readonly isCut?: boolean;
}

/** Lines in groups, as they arrive. */
export type Lines = AsyncIterable<Line[]>;

/** The file at `path`; standard input for `-` or no path. */
export function sourceOf(context: Pick<CliContext, 'readInput'>, path: string | undefined): Source {
  if (path === undefined || path === '-') {
    return { name: 'standard input', sizeBytes: undefined, open: context.readInput };
  }
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) throw new CliError(`there is no file ${path}`);
  if (stats.isDirectory()) throw new CliError(`${path} is a directory: name a file`);
  const open = (): Chunks => createReadStream(path, { highWaterMark: CHUNK_BYTES });
  return { name: path, sizeBytes: stats.isFile() ? stats.size : undefined, open };
}

/** An error that names a line of the input. */
export function lineError(source: Source, number: number, problem: string): CliError {
  return new CliError(`${source.name}, line ${number}: ${problem}`);
}

/**
 * Converts each record, and drops those for which `read` returns undefined. If `read` throws a CliError,
 * the earlier results are yielded first, and the error gets the number of the line.
 */
export async function* readEach<From extends Pick<Line, 'number'>, To>(
  source: Source,
  input: AsyncIterable<readonly From[]>,
  read: (record: From) => To | undefined,
): AsyncGenerator<To[]> {
  let number = 0;
  for await (const records of input) {
    const results: To[] = [];
    const add = (record: From): void => {
      number = record.number;
      const result = read(record);
      if (result !== undefined) results.push(result);
    };
    try {
      records.forEach(add);
    } catch (error) {
      yield results;
      throw error instanceof CliError ? lineError(source, number, error.message) : error;
    }
    yield results;
  }
}

/** Reads ahead until `isEnough` or the end. `all` yields the whole input, with `head` first. */
export async function peek(
  input: Lines,
  isEnough: (head: readonly Line[]) => boolean,
): Promise<{ readonly head: readonly Line[]; readonly all: Lines }> {
  const rest = input[Symbol.asyncIterator]();
  let head: Line[] = [];
  while (!isEnough(head) && head.length < PEEK_LINES_MAX && head.at(-1)?.isCut !== true) {
    const next = await rest.next();
    if (next.done === true) break;
    head = head.concat(next.value);
  }
  async function* all(): AsyncGenerator<Line[]> {
    yield head;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  return { head, all: all() };
}

/** Yields the complete lines of each chunk as it arrives, so that a slow pipe is not held up. */
export async function* readLines(source: Source): AsyncGenerator<Line[]> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let [rest, number, endBytes] = ['', 1, 0];
  let [isAfterReturn, isInLongLine] = [false, false];
  const lines: Line[] = [];
  const add = (raw: string, isCut = false): void => {
    if (raw.includes('\0')) throw new TypeError('a NUL is not text');
    // Joined files have a byte order mark at the start of any line.
    lines.push({ number, text: isInLongLine ? raw : withoutMark(raw), endBytes, isCut });
    isInLongLine = isCut;
    if (!isCut) number += 1;
  };
  const addText = (text: string): void => {
    if (text === '') return;
    const ending = text.includes('\r') ? LINE_END : '\n';
    const raws = (isAfterReturn ? text.replace(/^\n/, '') : text).split(ending);
    isAfterReturn = text.endsWith('\r');
    raws[0] = rest + raws[0]!;
    rest = raws.pop()!;
    for (const raw of raws) add(raw);
  };
  try {
    for await (const chunk of withWholeMark(source.open())) {
      decoder ??= new TextDecoder(getBOMEncoding(chunk) ?? 'utf-8', { fatal: true });
      // After its first line, the decoder holds no part of a character.
      const from = endOfLine(chunk, 0, decoder.encoding);
      const whole = chunk.subarray(from, chunk.lastIndexOf(LINE_FEED) + 1);
      const isValid = decoder.encoding === 'utf-8' && whole.length > 0 && isUtf8(whole);
      // Otherwise line by line, so that the error of a bad byte has its line.
      for (let at = 0, end = 0; at < chunk.length; at = end) {
        const isWhole = isValid && at === from;
        end = isWhole ? at + whole.length : endOfLine(chunk, at, decoder.encoding);
        endBytes += end - at;
        addText(
          isWhole
            ? Buffer.from(whole.buffer, whole.byteOffset, whole.length).toString()
            : decoder.decode(chunk.subarray(at, end), { stream: true }),
        );
      }
      if (rest.length > (isInLongLine ? CHUNK_BYTES : LINE_BYTES_MAX)) {
        add(rest, true);
        rest = '';
      }
      yield lines.splice(0);
    }
    decoder?.decode();
    if (rest !== '' || isInLongLine) add(rest);
    yield lines;
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    yield lines;
    throw lineError(source, number, 'this is not UTF-8 text, or has a NUL: save the file as UTF-8');
  }
}

function withoutMark(text: string): string {
  return text[0] === '\uFEFF' ? text.slice(1) : text;
}

/** The position after the next line ending, whose byte is followed by a zero in UTF-16LE. */
function endOfLine(chunk: Uint8Array, from: number, encoding: string): number {
  let at = from;
  while (at < chunk.length && chunk[at] !== LINE_FEED && chunk[at] !== RETURN) at += 1;
  return Math.min(chunk.length, at + (encoding === 'utf-16le' ? 2 : 1));
}

/** A pipe may deliver the two bytes of a byte order mark apart. */
async function* withWholeMark(chunks: Chunks): AsyncGenerator<Uint8Array> {
  let head: Uint8Array | undefined = new Uint8Array();
  for await (const chunk of chunks) {
    const bytes: Uint8Array = head === undefined ? chunk : Buffer.concat([head, chunk]);
    head = head !== undefined && bytes.length < 2 ? bytes : undefined;
    if (head === undefined) yield bytes;
  }
  if (head !== undefined) yield head;
}
