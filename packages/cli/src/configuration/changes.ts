// What differs between an object in the broker and in a file.

import type { BodyOf, Queen, QueenError } from '@queen-ts/client';

type Bodies = BodyOf<'POST /api/v1/configure/check'>;

/** What the broker checks of one queue or filtered group. */
export type Connections = NonNullable<Bodies['connections']>[number];

/** The differences of one object, and the requests that remove them. */
export interface Plan {
  readonly isNew: boolean;
  readonly changes: readonly string[];
  /** A sentence for each setting that will have no effect. */
  readonly remarks?: readonly string[];
  /** For a queue, or a group whose filter changes: its item in the check of all `connections`. */
  readonly connections?: Connections | undefined;
  /** Whether the queue has a route, readers or notices before the change. */
  readonly wasConnected?: boolean;
  /** Throws if the broker would refuse the requests. */
  readonly check: () => Promise<unknown>;
  readonly execute: () => Promise<unknown>;
}

/** The fields that differ, as `name: old -> new`. Null counts as absent. */
export function changesOf(before: object, after: object): string[] {
  return Object.keys({ ...before, ...after }).flatMap((name) => {
    const [old, next] = [before, after].map((it) => {
      const value = (it as Record<string, unknown>)[name];
      if (value === undefined || value === null) return 'none';
      return JSON.stringify(
        value,
        typeof value === 'object' ? Object.keys(value).sort() : undefined,
      );
    });
    return old === next ? [] : `${name}: ${old} -> ${next}`;
  });
}

/** The fields of an object that have a value; undefined if none has. */
export function present<T extends object>(fields: T): Partial<T> | undefined {
  const entries = Object.entries(fields).filter(
    ([, value]) => value !== undefined && value !== null,
  );
  return entries.length === 0 ? undefined : (Object.fromEntries(entries) as Partial<T>);
}

/** Has the broker check the values of an object. It is skipped for a token that may only look for drift. */
export async function checkValues(queen: Queen, bodies: Bodies): Promise<void> {
  await queen.admin.checkConfiguration(bodies).catch((error: QueenError) => {
    if (error.status !== 403) throw error;
  });
}
