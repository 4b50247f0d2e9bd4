// Payloads for tests that must fill a disk or a table: the log compresses repeated letters to almost nothing.

import { randomBytes } from 'node:crypto';

/** Random text of `length` ASCII characters, which the log stores as it is. */
export function incompressible(length: number): string {
  return randomBytes(length).toString('base64').slice(0, length);
}
