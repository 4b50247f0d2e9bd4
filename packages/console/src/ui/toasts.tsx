// Short reports of how an action ended, which screen readers announce.

import type { ReactNode } from 'react';
import { createStore, useStore } from '../app/store.ts';
import { Notice } from './states.tsx';
import { Text } from './values.tsx';

const SHOWN_MS = 6000;
const SHOWN_COUNT_MAX = 3;

const toasts = createStore<readonly { id: number; text: string; tone: 'good' | 'bad' }[]>([]);
let nextId = 0;

/** Shows `text` for a few seconds. */
export function toast(text: string, tone: 'good' | 'bad' = 'good'): void {
  const id = nextId++;
  toasts.set([...toasts.get(), { id, text, tone }].slice(-SHOWN_COUNT_MAX));
  setTimeout(() => toasts.set(toasts.get().filter((shown) => shown.id !== id)), SHOWN_MS);
}

/** The place where toasts appear. */
export function Toasts(): ReactNode {
  return (
    <div className="toasts" role="log" aria-label="Notifications">
      {useStore(toasts).map(({ id, text, tone }) => (
        <Notice key={id} tone={tone}>
          <Text>{text}</Text>
        </Notice>
      ))}
    </div>
  );
}
