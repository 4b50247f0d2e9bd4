// The check of `doctor` for partitions that do not match the pattern of their pool.

import type { Queen, QueenError } from '@queen-ts/client';
import { warnOf } from './finding.ts';
import type { Finding } from './finding.ts';

/** The most pools that the broker lists at once. */
const LISTED_MAX = 1000;

export async function checkPools({ admin }: Queen): Promise<Finding> {
  const list = await admin.listPools({ limit: LISTED_MAX }).catch((error: QueenError) => {
    if (error.status !== 403) throw error;
    return undefined;
  });
  const problems: string[] = [];
  for (const { name } of list?.pools ?? []) {
    const use = await admin.getPoolKey(name, '').catch((error: QueenError) => {
      if (error.code !== 'pool_not_found') throw error;
      return undefined;
    });
    if (use !== undefined && use.slots + use.ready > 0)
      problems.push(`pool ${name} has partitions that do not match its pattern, and share one key`);
  }
  return warnOf(
    problems,
    'no partition was seen that does not match its pool',
    'Rename the partitions, or change the pattern: `queen-ts pool set POOL --key PATTERN`.',
  );
}
