// The data directory. `QUEEN_RAFT_DIR="data"` with its quotes, or `~/data`, is read as it was meant,
// unless a node has already stored data under the literal name: starting empty would hide that data.

import { readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { readPath } from './environment.ts';
import type { Environment } from './environment.ts';

const NAME = 'QUEEN_RAFT_DIR';
const DEFAULT = 'data';

/** Absolute paths. */
export interface DataDirectory {
  readonly used: string;
  /** Differs from `used` when the literal directory holds data. */
  readonly meant: string;
}

/** Reads `QUEEN_RAFT_DIR`. Looks at the disk only when the value has two readings. */
export function readDataDirectory(environment: Environment): DataDirectory {
  const meant = resolve(readPath(environment, NAME) ?? DEFAULT);
  const literal = resolve(environment[NAME]?.trim() || DEFAULT);
  return { used: literal !== meant && holdsData(literal) ? literal : meant, meant };
}

/** A directory that cannot be listed may hold data: opening it then fails with the reason. */
function holdsData(directory: string): boolean {
  try {
    return readdirSync(directory).length > 0;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'EACCES' || code === 'EIO';
  }
}
