// An empty file that marks a data directory as served with authentication. It is no part of identity.json, because
// a release that does not know a field refuses that file, but ignores a file that it does not know.

import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { writeFileAtomically } from '../files.ts';

const JWT_MARK = 'served-with-jwt';

/** Whether {@link markServedWithJwt} was ever called on the directory. */
export function wasServedWithJwt(directory: string): boolean {
  return existsSync(join(directory, JWT_MARK));
}

/** Marks an open data directory, durably. */
export async function markServedWithJwt(directory: string): Promise<void> {
  if (!wasServedWithJwt(directory)) await writeFileAtomically(join(directory, JWT_MARK), '');
}
