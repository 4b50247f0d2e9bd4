// The address of the current view. It lives in the URL's fragment, so it cannot collide with a path of
// the API, and names in it never reach a proxy's log.

import { useMemo, useSyncExternalStore } from 'react';

/** Parameters of a view. Empty and undefined ones are left out of the address. */
export type Params = Readonly<Record<string, string | number | undefined>>;

/** A parsed address. */
export interface Address {
  readonly segments: readonly string[];
  readonly params: Readonly<Record<string, string | undefined>>;
}

/** Parses a fragment such as `#/queues/orders?tab=options`. */
export function parseAddress(hash: string): Address {
  const [, path = '', query = ''] = /^#?([^?]*)\??(.*)$/s.exec(hash) ?? [];
  return {
    segments: path.split('/').filter(Boolean).map(decode),
    params: Object.fromEntries(new URLSearchParams(query)),
  };
}

/** The `href` of a view. */
export function href(segments: readonly string[], params: Params = {}): string {
  const given = Object.entries(params).filter(([, value]) => value !== undefined && value !== '');
  const query = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return `#/${segments.map(encodeURIComponent).join('/')}${query === '' ? '' : `?${query}`}`;
}

/** The `href` of the current view with some parameters changed. */
export function hrefWith(changes: Params): string {
  const { segments, params } = parseAddress(location.hash);
  return href(segments, { ...params, ...changes });
}

/** Goes to a view, as a click on a link would. */
export function navigate(target: string): void {
  location.assign(target);
}

/** Changes parameters of the current view without a new history entry. */
export function replaceParams(changes: Params): void {
  location.replace(hrefWith(changes));
}

/** The current address; the component renders again when it changes. */
export function useAddress(): Address {
  const hash = useSyncExternalStore(subscribe, () => location.hash);
  return useMemo(() => parseAddress(hash), [hash]);
}

/** A parameter as a whole number, or undefined if it is absent or anything else. */
export function wholeNumber(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function subscribe(listener: () => void): () => void {
  addEventListener('hashchange', listener);
  return () => removeEventListener('hashchange', listener);
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    // A `%` that somebody typed stands for itself.
    return segment;
  }
}
