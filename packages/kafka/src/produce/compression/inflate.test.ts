// The four codecs read what real encoders write, stop at the limit, and work in bounded steps.

import { SeededRng } from '@queen-ts/base';
import { compressSync as lz4Block } from 'lz4-napi';
import zlib from 'node:zlib';
import { compressSync as snappyBlock } from 'snappy';
import { describe, expect, it } from 'vitest';
import { ERROR } from '../../wire/error-codes.ts';
import { BatchError } from '../batch-error.ts';
import { STEP_BYTES } from '../steps.ts';
import { BLOCKS_MAX, onFirstUse } from './blocks.ts';
import { CODECS, inflate } from './inflate.ts';
import { Output } from './output.ts';

const TEXT = Buffer.from(
  Array.from({ length: 12 }, (_, i) => `{"n":${i},"text":"${'ab'.repeat(i * 4)}"}`).join(''),
);

/** TEXT, as the npm packages `snappy` and `lz4-napi` compress it. */
const SNAPPY = Buffer.from(
  '3gVAeyJuIjowLCJ0ZXh0IjoiIn0FEQAxFREEYWIJAg0ZADJCGQAJHwBhESEAM2IhADopAAA0gikAOjEAADWiMQA6OQAANsI5ADpBAAA34kEAOkkAADju' +
    'SQAFSTpRAAA5/lEAFVE6WQAAMVkTERr+CAARCE1KADFGZAL+YgARYiRhYmFiYWJhYiJ9',
  'base64',
);
const LZ4 = Buffer.from(
  'BCJNGGBAgpQAAADxAnsibiI6MCwidGV4dCI6IiJ9EQAVMREAImFiAgADGQAdMhkABAIAAyEAHzMhAAYEAgADKQAfNCkADgQCAAMxAB81MQAWBAIAAzkA' +
    'HzY5AB4EAgADQQAfN0EAJgQCAANJAB84SQAuBAIAA1EAHzlRADYEAgADWQAWMRMCBBoADwIANQRiAA5kAg8CADlgYWJhYiJ9AAAAAA==',
  'base64',
);

const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex');
const UNSIZED = { params: { [zlib.constants.ZSTD_c_contentSizeFlag]: 0 } };

function framedSnappy(count: number): Buffer {
  const chunk = Buffer.concat([Buffer.of(0, 0, 0, SNAPPY.length), SNAPPY]);
  return Buffer.concat([hex('82534e4150505900 00000001 00000001'), ...Array(count).fill(chunk)]);
}

function lz4Frame(count: number): Buffer {
  return Buffer.concat([
    LZ4.subarray(0, 7),
    ...Array(count).fill(LZ4.subarray(7, -4)),
    hex('00000000'),
  ]);
}

/** A frame that allows blocks of 4 MiB, as the Go clients send it. */
function oneLz4Block(content: Buffer, header = '04224d18 60 70 73'): Buffer {
  const block = lz4Block(content);
  block.writeUInt32LE(block.length - 4);
  return Buffer.concat([hex(header), block, hex('00000000')]);
}

const repeated = (count: number) => Buffer.concat(Array(count).fill(TEXT));

async function run(name: string, input: Uint8Array, sizeMax = 2 ** 24) {
  const output = new Output();
  output.reset(sizeMax);
  const steps = inflate(CODECS.indexOf(name.split(' ')[0] as 'zstd'), input, output);
  for (let stepBytesMax = 0, count = 1, waits = 0; ; count += 1) {
    const before = output.length;
    const step = steps.next();
    stepBytesMax = Math.max(stepBytesMax, output.length - before);
    if (step.done) return { content: Buffer.from(step.value), stepBytesMax, count, waits };
    if (step.value !== undefined) waits += 1;
    await step.value;
  }
}

describe.each([
  ['gzip', (count: number) => zlib.gzipSync(repeated(count))],
  ['snappy', framedSnappy],
  ['snappy in one block', (count: number) => snappyBlock(repeated(count))],
  ['lz4', lz4Frame],
  ['lz4 in one block', (count: number) => oneLz4Block(repeated(count))],
  ['zstd', (count: number) => zlib.zstdCompressSync(repeated(count), UNSIZED)],
])('%s', (name, compressed) => {
  it.each([1, 2000])('reads %i times the text up to the limit, and not past it', async (count) => {
    const input = compressed(count);
    const { content, stepBytesMax } = await run(name, input, count * TEXT.length);
    expect(content.equals(repeated(count))).toBe(true);
    expect(stepBytesMax).toBeLessThan(STEP_BYTES + TEXT.length);
    await expect(run(name, input, count * TEXT.length - 1)).rejects.toMatchObject({
      code: ERROR.MESSAGE_TOO_LARGE,
    });
  });

  it('gives damaged input a refusal or bounded output @slow', async () => {
    const rng = new SeededRng(7);
    let refusals = 0;
    for (let i = 0; i < 200; i += 1) {
      const input = compressed(1);
      input[rng.u32() % input.length] = rng.u32();
      await run(name, input, 1000).then(
        ({ content }) => expect(content.length).toBeLessThanOrEqual(1000),
        (error) => {
          expect(error).toBeInstanceOf(BatchError);
          refusals += 1;
        },
      );
    }
    expect(refusals).toBeGreaterThan(20);
  });
});

it('reads raw Snappy, and refuses its stated size before it allocates', async () => {
  expect((await run('snappy', SNAPPY)).content).toEqual(TEXT);
  await expect(run('snappy', hex('ffffffff0f 00 61'))).rejects.toThrow('more than 16777216 bytes');
  await expect(run('snappy', hex('02 00 61'))).rejects.toThrow('not valid snappy');
});

it('reads LZ4 with checksums, a content size, a stored block and a linked block', async () => {
  const frame = hex(
    '04224d18 5c 40 0900000000000000 00  04000080 61626364 00000000  05000000 00 0400 10 65 00000000  00000000 00000000',
  );
  expect((await run('lz4', frame)).content.toString()).toBe('abcdabcde');
});

it('refuses an LZ4 block that yields more than its frame allows', async () => {
  const frame = oneLz4Block(Buffer.alloc(65_537), '04224d18 60 40 82');
  await expect(run('lz4', frame)).rejects.toMatchObject({ code: ERROR.INVALID_RECORD });
});

it.each([
  ['snappy', snappyBlock],
  ['lz4', oneLz4Block],
])('%s uses the thread pool only for a block that exceeds a step', async (name, compress) => {
  await run(name, compress(TEXT));
  expect((await run(name, compress(TEXT))).count).toBe(1);
  expect((await run(name, compress(Buffer.alloc(STEP_BYTES)))).waits).toBe(0);
  expect((await run(name, compress(Buffer.alloc(STEP_BYTES + 1)))).waits).toBe(1);
});

it('counts empty blocks as work, and limits their number', async () => {
  const empty = (count: number) =>
    Buffer.concat([framedSnappy(0), hex('0000000100'.repeat(count))]);
  expect((await run('snappy', empty(BLOCKS_MAX))).count).toBeGreaterThan(100);
  await expect(run('snappy', empty(BLOCKS_MAX + 1))).rejects.toThrow('more than 16384 blocks');
});

it('refuses a codec whose library cannot be loaded, and tries to load it only once', async () => {
  const library = onFirstUse('lz4', () => Promise.reject(new Error('no binary')));
  const first = library();
  await first.next().value;
  for (const steps of [first, library()]) {
    expect(() => steps.next()).toThrow(
      expect.objectContaining({
        code: ERROR.UNSUPPORTED_COMPRESSION_TYPE,
        message: expect.stringMatching(/cannot load its lz4 library .*: use gzip or zstd/),
      }),
    );
  }
});

it('refuses a Zstandard block that would yield gigabytes', async () => {
  const endless = hex('28b52ffd2040 4d0000 00ffffff5400003401');
  await expect(run('zstd', endless)).rejects.toBeInstanceOf(BatchError);
});
