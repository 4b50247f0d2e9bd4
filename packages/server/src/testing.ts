// For the tests of other packages that send a valid request to every route, or restore a backup.

export { restoreBackup } from './process/offline/operations.ts';
export { CALLER_CIPHERS, fullPath, memberSender } from './testing/callers.ts';
export type { Call } from './testing/callers.ts';
export { dueWorkNode } from './testing/due-work.ts';
export { CASES, createOwnedData } from './testing/isolation-cases.ts';
export type { OwnerIds } from './testing/isolation-cases.ts';
export { JWT_ENV, sign } from './testing/tokens.ts';
export { LARGEST_READS } from './testing/largest-reads.ts';
export { createTestFollower } from './testing/test-follower.ts';
