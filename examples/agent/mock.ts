// Stands for a language model and its tool. The model searches once for each question, and then answers.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Services } from './tasks.ts';

const PAGE_BYTES = 40 * 1024;

/** The model takes `tokenMs` for each word. */
export const mock = (tokenMs: number): Services => ({
  async *model(memory, { signal }) {
    const asked = memory.findLast(({ role }) => role === 'user')!.text;
    const hasSearched = memory.at(-1)!.role === 'tool';
    const kib = Math.floor(memory.reduce((sum, { text }) => sum + text.length, 0) / 1024);
    const reply = hasSearched ? `I remember ${kib} KiB. You asked: ${asked}` : 'Let me look.';
    for (const text of reply.split(/(?= )/)) yield await sleep(tokenMs, { text }, { signal });
    if (!hasSearched) yield { text: '', query: asked };
  },
  search: async (query) => ''.padEnd(PAGE_BYTES, `${query} `),
});
