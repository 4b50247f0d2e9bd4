// The released commits that the current build must stay compatible with.

import { join, resolve } from 'node:path';

/** Released commits, oldest first. After adding one, run `npm run record:release -- --commit <commit>`. */
export const RELEASES: readonly string[] = [
  '9fd54b0',
  'e925def8',
  '42eedf68',
  '5d8992bc',
  '2ec976d2',
  '10a2a7fc',
  '400e2243',
  '40846ed5',
];

/** The only release from which a live cluster rolls, and whose SDK and command line are tested. */
export const LAST_RELEASE = RELEASES.at(-1)!;

/** The last release that writes older formats. Its recording also has directories in the middle of an upgrade. */
export const LAST_WITH_OLD_WRITERS = '400e2243';

/** The cluster version of a release: each has one more than the last. */
export function clusterVersionOf(release: string): number {
  return RELEASES.indexOf(release) + 1;
}

/** The release that has a cluster version. */
export function releaseWith(clusterVersion: number): string {
  return RELEASES[clusterVersion - 1]!;
}

/** Root of the current checkout. */
export const CURRENT = resolve(import.meta.dirname, '../..');

/** The folder with what was recorded from a release. */
export function recordingsOf(commit: string): string {
  return join(import.meta.dirname, 'recordings', commit);
}
