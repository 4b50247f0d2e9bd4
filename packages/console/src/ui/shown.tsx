// What the page shows around an action. The action is offered only while that is current, names it in its
// dialog, and checks that it still exists before it runs.

import { createContext, use } from 'react';
import type { ReactNode } from 'react';
import { createStore, useStore } from '../app/store.ts';

/** What a part of the page shows. */
export interface Shown {
  /** By label, such as `{ Queue: 'orders' }`. Undefined and empty ones are left out. */
  readonly names?: Readonly<Record<string, string | undefined>> | undefined;
  /** The value of `Queen-If-Exists`, with which the broker refuses a change that comes after a deletion. */
  readonly ifExists?: string | undefined;
  /** Rejects if it is gone. That is for the actions whose routes take no condition, such as a push. */
  readonly verify?: (() => Promise<void>) | undefined;
  /** Whether it belongs to an earlier filter or page, and stands in for data that is loading. */
  readonly isStale?: boolean | undefined;
}

const ShownContext = createContext<Shown>({});

/** The number of filters whose input has not been applied. */
export const unappliedFilters = createStore(0);

/** Adds to what the parts around it show. */
export function Showing({ children, ...own }: Shown & { readonly children: ReactNode }): ReactNode {
  const outer = use(ShownContext);
  const shown: Shown = {
    names: { ...outer.names, ...own.names },
    ifExists: outer.ifExists ?? own.ifExists,
    async verify() {
      await outer.verify?.();
      await own.verify?.();
    },
    isStale: outer.isStale === true || own.isStale,
  };
  return <ShownContext value={shown}>{children}</ShownContext>;
}

/** What is shown at this place. It is also stale while a filter shows input that is not applied. */
export function useShown(): Shown {
  const shown = use(ShownContext);
  return useStore(unappliedFilters) > 0 ? { ...shown, isStale: true } : shown;
}
