// Which cluster may start the next chain of a target. A restore takes the newest chain, and pruning deletes the others.

import { CliError } from '../../../conventions/exit.ts';
import type { FullStart } from './full-upload.ts';

/** A restore, a recovery and a promotion raise the term by this much (docs/internals/format/backup.md). */
const TERM_STEP = 1_000_000;

/** The target holds the data of another cluster, so the backup must end. */
export class WrongCluster extends CliError {}

/**
 * Throws {@link WrongCluster} unless the backup is of the target's newest cluster, or of a later one with the target's data.
 *
 * @param storedIds the cluster of each chain, oldest first.
 */
export function requireSuccessor(
  { clusterId, term, ancestors }: FullStart,
  storedIds: readonly string[],
): void {
  const newest = storedIds.at(-1);
  if (newest === undefined || clusterId === newest) return;
  // A successor's id sorts after that of its ancestor, whatever the clocks say.
  const isLater = clusterId > newest;
  // Below cluster version 6, only the term shows that a cluster was founded from earlier data.
  const descends =
    ancestors.length > 0 ? ancestors.some((id) => storedIds.includes(id)) : term >= TERM_STEP;
  if (isLater && descends) return;
  throw new WrongCluster(
    `cluster ${clusterId} ${isLater ? 'does not descend from' : 'is older than'} cluster ${newest}, whose backup is in this target: correct --url, or name a new target`,
  );
}
