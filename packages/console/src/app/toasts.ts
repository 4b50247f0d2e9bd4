// Short reports of how an action ended.

import { createStore } from './store.ts';

const SHOWN_MS = { good: 6000, warning: 20_000, bad: 20_000 };
const SHOWN_COUNT_MAX = 3;

type Tone = keyof typeof SHOWN_MS;

/** Those that are shown, oldest first. */
export const toasts = createStore<readonly { id: number; text: string; tone: Tone }[]>([]);
let nextId = 0;

/** Shows `text` for some seconds. */
export function toast(text: string, tone: Tone = 'good'): void {
  const id = nextId++;
  toasts.set([...toasts.get(), { id, text, tone }].slice(-SHOWN_COUNT_MAX));
  setTimeout(() => toasts.set(toasts.get().filter((shown) => shown.id !== id)), SHOWN_MS[tone]);
}
