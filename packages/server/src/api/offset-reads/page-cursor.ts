// The pagination cursor of a partition listing. It is opaque to clients, so that its meaning can change.

import { isLaneSeries } from '@queen-ts/base';

const FORM = /^p1\.([0-9a-z]{1,10})$/;
const RADIX = 36;

/** The cursor behind a partition number. */
export function writeCursor(partition: number): string {
  return `p1.${partition.toString(RADIX)}`;
}

/** The partition number of a cursor; undefined if the cursor is invalid. */
export function readCursor(text: string): number | undefined {
  const digits = FORM.exec(text)?.[1];
  if (digits === undefined) return undefined;
  const partition = Number.parseInt(digits, RADIX);
  return isLaneSeries(partition) ? undefined : partition;
}
