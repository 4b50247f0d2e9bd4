// Which cluster may start the next chain of a target. A restore takes the newest chain, and pruning deletes the others.

import { CliError, EXIT } from '../../../conventions/exit.ts';
import { readChains } from './chain.ts';
import type { Chain } from './chain.ts';
import { readLineage } from './lineage.ts';
import type { Origin } from './lineage.ts';
import { ChainReader } from './reader.ts';
import type { BackupTarget } from './target.ts';

/** The target holds the data of another cluster, so the backup must end. */
export class WrongCluster extends CliError {}

/** Judges the clusters that one run of `backup follow` meets. */
export class Succession {
  readonly #target: BackupTarget;
  /** The last cluster whose manifest had no lineage. */
  #legacy: Origin | undefined;

  constructor(target: BackupTarget) {
    this.#target = target;
  }

  /** Reads the lineage that `require` has missed, if any. A member sends one backup at a time, so this runs between uploads. */
  async probe(open: () => AsyncIterable<Uint8Array>): Promise<void> {
    if (this.#legacy !== undefined && this.#legacy.lineage === undefined)
      this.#legacy = await readLineage(open());
  }

  /** Throws {@link WrongCluster} unless the backup is of the target's newest cluster, or of a later one with the same lineage. */
  async require({ clusterId, lineage }: Origin): Promise<void> {
    const chains = await readChains(this.#target);
    const newest = chains.at(-1)?.clusterId;
    if (newest === undefined || clusterId === newest) return;
    const refusal = (relation: string): WrongCluster =>
      new WrongCluster(
        `cluster ${clusterId} ${relation} cluster ${newest}, whose backup is in this target: correct --url, or name a new target`,
      );
    // A successor's id sorts after that of its ancestor, whatever the clocks say.
    if (clusterId < newest) throw refusal('is older than');
    if (this.#legacy?.clusterId === clusterId) lineage ??= this.#legacy.lineage;
    if (lineage === undefined) {
      this.#legacy = { clusterId };
      throw new CliError(
        `cluster ${clusterId} runs an earlier release, so its origin must be read first`,
        EXIT.BROKER,
      );
    }
    const stored = await this.#storedLineage(chains);
    if (stored !== undefined && stored !== lineage) throw refusal('does not descend from');
  }

  /** The lineage of the newest readable full backup; undefined if none was ever completed. */
  async #storedLineage(chains: readonly Chain[]): Promise<string | undefined> {
    const reader = new ChainReader(this.#target, chains, () => {});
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
}
