import { expect, it } from 'vitest';
import { readLines } from './lines.ts';

const utf8 = (end: string): Buffer => Buffer.from(`a${end}b${end}\x8e${end}`, 'latin1');
const utf16 = (end: string): Buffer => Buffer.from(`\uFEFFa${end}b${end}\uDC00${end}`, 'utf16le');

it.each(['\n', '\r\n', '\r'])('names the line of a bad byte, if lines end in %j', async (end) => {
  for (const bytes of [utf8(end), utf16(end), utf16(end).swap16()]) {
    const texts: string[] = [];
    const read = async (): Promise<void> => {
      for await (const lines of readLines({ name: 'f', sizeBytes: 0, open: () => [bytes] }))
        texts.push(...lines.map(({ text }) => text));
    };
    await expect(read()).rejects.toThrow('f, line 3: ');
    expect(texts).toEqual(['a', 'b']);
  }
});
