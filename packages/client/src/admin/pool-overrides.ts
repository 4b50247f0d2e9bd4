// Reads the override of one key, for the command line and the console.

import type { PoolOperations, PoolOverride } from './pool-operations.ts';

/** What a key has of its own; `{}` if nothing. `getPoolKey()` shows the limits in force, which include the pool's. */
export async function findPoolOverride(
  admin: PoolOperations,
  pool: string,
  key: string,
): Promise<PoolOverride> {
  // A key sorts after its prefixes.
  const prefix = key.replace(/.$/su, '');
  let after = prefix || undefined;
  do {
    const { overrides, next } = await admin.listPoolOverrides(pool, { after, limit: 1000 });
    const found = overrides.find((it) => it.key === key);
    if (found) return { concurrency: found.concurrency, rate: found.rate, weight: found.weight };
    after = next;
  } while (after?.startsWith(prefix));
  return {};
}
