// Values that live outside React and that components can follow.

import { useSyncExternalStore } from 'react';

/** One observable value. */
export interface Store<T> {
  readonly get: () => T;
  readonly set: (value: T) => void;
  readonly subscribe: (listener: () => void) => () => void;
}

/** Creates a store. */
export function createStore<T>(initial: T): Store<T> {
  let current = initial;
  const listeners = new Set<() => void>();
  return {
    get: () => current,
    set(value) {
      current = value;
      for (const listener of listeners) listener();
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

/** Creates a store of a text that survives a reload. The empty text means none. */
export function createSavedStore(
  area: 'localStorage' | 'sessionStorage',
  key: string,
): Store<string> {
  const store = createStore('');
  try {
    const storage = globalThis[area];
    store.set(storage.getItem(key) ?? '');
    store.subscribe(() =>
      store.get() === '' ? storage.removeItem(key) : storage.setItem(key, store.get()),
    );
  } catch {
    // The browser denies storage: the value lasts until the page is reloaded.
  }
  return store;
}

/** The value of a store; the component renders again when it changes. */
export function useStore<T>(store: Store<T>): T {
  return useSyncExternalStore(store.subscribe, store.get);
}
