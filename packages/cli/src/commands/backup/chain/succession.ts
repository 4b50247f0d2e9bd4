// Which cluster may start the next chain of a target. A restore takes the newest chain, and pruning deletes the others.

import { CliError } from '../../../conventions/exit.ts';
import { readChains } from './chain.ts';
import type { Chain } from './chain.ts';
import { readLineage } from './lineage.ts';
import type { Origin } from './lineage.ts';
import { ChainReader } from './reader.ts';
import type { BackupTarget } from './target.ts';

/** The target holds the data of another cluster, so the backup must end. */
export class WrongCluster extends CliError {}

/** Throws {@link WrongCluster} unless the backup is of the target's newest cluster, or of a later one with the same lineage. */
export async function requireSuccessor(
  target: BackupTarget,
  { clusterId, lineage }: Origin,
): Promise<void> {
  const chains = await readChains(target);
  const newest = chains.at(-1)?.clusterId;
  if (newest === undefined || clusterId === newest) return;
  const refusal = (relation: string): WrongCluster =>
    new WrongCluster(
      `cluster ${clusterId} ${relation} cluster ${newest}, whose backup is in this target: correct --url, or name a new target`,
    );
  // A successor's id sorts after that of its ancestor, whatever the clocks say.
  if (clusterId < newest) throw refusal('is older than');
  const stored = await storedLineage(target, chains);
  if (stored !== undefined && stored !== lineage) throw refusal('does not descend from');
}

/** The lineage of the newest readable full backup; undefined if none was ever completed. */
async function storedLineage(
  target: BackupTarget,
  chains: readonly Chain[],
): Promise<string | undefined> {
  const reader = new ChainReader(target, chains, () => {});
  for (const { full } of reader.spans().reverse()) {
    const found = await readLineage(reader.parts(full));
    if (found !== undefined) return found.lineage;
  }
  if (chains.some(({ fulls }) => fulls.some((it) => it.isComplete)))
    throw new WrongCluster(
      'no full backup in this target can be read, so its origin is unknown: run `queen-ts backup verify`, or name a new target',
    );
  return undefined;
}
