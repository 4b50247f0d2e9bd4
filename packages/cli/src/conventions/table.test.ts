import { expect, it, onTestFinished, vi } from 'vitest';
import type { Terminal } from '../host.ts';
import { Table } from './table.ts';

it('measures only the start of a large cell, and still prints all of it to a pipe', () => {
  const segment = vi.spyOn(Intl.Segmenter.prototype, 'segment');
  onTestFinished(() => segment.mockRestore());
  const cell = `Zoë ${'x'.repeat(100_000)}`;
  const render = (isOutput: boolean): string => {
    const column = { header: 'DATA', value: (row: string) => row, isElastic: true };
    return new Table([column], { isOutput, columns: 30 } as Terminal, false).render([cell]);
  };

  expect(render(true)).toBe(`${cell.slice(0, 29)}…\n`);
  expect(render(false)).toBe(`${cell}\n`);
  const longest = segment.mock.calls.reduce((max, [text]) => Math.max(max, text.length), 0);
  expect(longest).toBeLessThan(10_000);
});
