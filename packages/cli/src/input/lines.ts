// The numbered lines of a file or of standard input, in bounded memory. It reads UTF-8, and UTF-16
// with a byte order mark, with any kind of line ending.

import { createReadStream, statSync } from 'node:fs';
import { CliError } from '../conventions/exit.ts';
import type { CliContext } from '../host.ts';

const CHUNK_BYTES = 512 * 1024;
const LINE_BYTES_MAX = 64 * 1024 * 1024;
const LINE_END = /\r\n?|\n/;

const UTF8 = new TextDecoder('utf-8', { fatal: true });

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
}

/** The file at `path`; standard input for `-` or no path. */
export function sourceOf(context: CliContext, path: string | undefined): Source {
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

/** Yields the complete lines of each chunk as it arrives, so that a slow pipe is not held up. */
export async function* readLines(source: Source): AsyncGenerator<Line[]> {
  // Latin-1 keeps one character per byte, so lines are cut before they are decoded.
  let rest = '';
  let number = 0;
  let endBytes = 0;
  let isAfterReturn = false;
  function* decode(raws: readonly string[]): Generator<Line[]> {
    const lines: Line[] = [];
    for (const raw of raws) {
      number += 1;
      endBytes += raw.length + 1;
      const text = decodeLine(raw);
      if (text === undefined) {
        yield lines;
        throw lineError(source, number, 'this is not UTF-8 text: save the file as UTF-8');
      }
      lines.push({ number, text, endBytes });
    }
    yield lines;
  }
  for await (const chunk of asUtf8(source)) {
    if (chunk.length === 0) continue;
    const text = chunk.toString('latin1');
    const raws = (isAfterReturn ? text.replace(/^\n/, '') : text).split(LINE_END);
    isAfterReturn = text.endsWith('\r');
    raws[0] = rest + raws[0]!;
    rest = raws.pop()!;
    yield* decode(raws);
    if (rest.length > LINE_BYTES_MAX) throw lineError(source, number + 1, 'it exceeds 64 MiB');
  }
  if (rest !== '') yield* decode([rest]);
}

/** The decoder drops a byte order mark, which joined files have at the start of any line. */
function decodeLine(raw: string): string | undefined {
  if (raw.includes('\0')) return undefined;
  try {
    return UTF8.decode(Buffer.from(raw, 'latin1'));
  } catch {
    return undefined;
  }
}

async function* asUtf8(source: Source): AsyncGenerator<Buffer> {
  let head: Buffer | undefined = Buffer.alloc(0);
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  const convert = (bytes: Buffer, stream: boolean): Buffer => {
    try {
      return decoder === undefined ? bytes : Buffer.from(decoder.decode(bytes, { stream }));
    } catch {
      throw new CliError(`${source.name} is damaged UTF-16 text: save the file as UTF-8`);
    }
  };
  for await (const chunk of source.open()) {
    let bytes: Buffer = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    if (head !== undefined) {
      bytes = head = Buffer.concat([head, bytes]);
      if (head.length < 2) continue;
      decoder = decoderFor(source, head.readUInt16BE());
      head = undefined;
    }
    yield convert(bytes, true);
  }
  yield head ?? convert(Buffer.alloc(0), false);
}

function decoderFor(source: Source, magic: number): InstanceType<typeof TextDecoder> | undefined {
  if (magic === 0x1f8b) throw new CliError(`${source.name} is compressed: pipe it through gunzip`);
  if (magic !== 0xfffe && magic !== 0xfeff) return undefined;
  return new TextDecoder(magic === 0xfffe ? 'utf-16le' : 'utf-16be', { fatal: true });
}
