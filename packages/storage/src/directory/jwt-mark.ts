// Empty files that mark how a data directory was served. They are no part of identity.json, because
// a release that does not know a field refuses that file, but ignores a file that it does not know.

import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { writeFileAtomically } from '../files.ts';

/** Authentication, or tenants that its tokens name. */
type Protection = 'jwt' | 'tenant-claim';

/** Whether {@link markServedWith} was ever called on the directory. */
export function wasServedWith(directory: string, protection: Protection): boolean {
  return existsSync(markOf(directory, protection));
}

/** Marks an open data directory, durably. */
export async function markServedWith(directory: string, protection: Protection): Promise<void> {
  if (!wasServedWith(directory, protection))
    await writeFileAtomically(markOf(directory, protection), '');
}

function markOf(directory: string, protection: Protection): string {
  return join(directory, `served-with-${protection}`);
}
