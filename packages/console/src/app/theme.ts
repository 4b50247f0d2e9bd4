// Light or dark: the system's choice, until the person makes one.

import { createSavedStore, createStore } from './store.ts';

type Theme = 'light' | 'dark';

const chosen = createSavedStore('localStorage', 'queen-theme');
const systemIsDark = matchMedia('(prefers-color-scheme: dark)');

/** The theme in effect. */
export const theme = createStore<Theme>('light');

/** Switches to the other theme. Choosing the system's theme follows the system again. */
export function toggleTheme(): void {
  const next = theme.get() === 'dark' ? 'light' : 'dark';
  chosen.set(next === systemTheme() ? '' : next);
}

/** Applies the theme to the document, now and whenever it changes. */
export function followTheme(): void {
  const apply = (): void => {
    const choice = chosen.get();
    const next = choice === 'dark' || choice === 'light' ? choice : systemTheme();
    document.documentElement.dataset['theme'] = next;
    theme.set(next);
  };
  chosen.subscribe(apply);
  systemIsDark.addEventListener('change', apply);
  apply();
}

function systemTheme(): Theme {
  return systemIsDark.matches ? 'dark' : 'light';
}
