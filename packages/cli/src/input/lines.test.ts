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

it('reads the same lines wherever the chunks end', async () => {
  const bytes = Buffer.from('\uFEFFä\r\n€\n\n\uFEFF😀\rb\r\nc\nö');
  for (let first = 0; first <= bytes.length; first += 1) {
    for (let second = first; second <= bytes.length; second += 1) {
      const chunks = [[0, first], [first, second], [second]].map((it) => bytes.subarray(...it));
      const groups = await Array.fromAsync(
        readLines({ name: 'f', sizeBytes: 0, open: () => chunks }),
      );
      expect(
        groups
          .flat()
          .map(({ number, text }) => `${number}${text}`)
          .join(),
      ).toBe('1ä,2€,3,4😀,5b,6c,7ö');
    }
  }
});
