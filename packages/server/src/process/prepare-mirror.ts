// Checks the settings of a standby against the data directory. The directory decides whether a node is a mirror: one without
// QUEEN_LINK_SOURCE must not lead its source's history, and no setting may turn existing data into a mirror.

import { readIdentity, readMirrorFile } from '@queen-ts/storage';
import type { Config } from '../config/config.ts';
import { StartRefusal } from '../system/refusal.ts';
import type { SeedParts } from './seed.ts';

/** Seeds an empty directory if the settings ask for it. Rejects with StartRefusal if they contradict the directory. */
export async function prepareMirror(config: Config, parts: SeedParts): Promise<void> {
  const { source, dataDirectory: path } = config;
  // A node that joins a promoted cluster often has the settings of the standby that it was.
  if (source === undefined || config.cluster?.isJoining === true) return;
  if ((await readIdentity(path)) !== undefined) {
    if ((await readMirrorFile(path)) !== undefined) return;
    throw new StartRefusal(
      `${path}: QUEEN_LINK_SOURCE is set, but this data was not seeded from a source, and is left as it is: unset the variable, or move the directory away to start a standby`,
    );
  }
  if (!source.seeds) {
    throw new StartRefusal(
      `${path}: QUEEN_LINK_SOURCE is set, but there is no data: set QUEEN_LINK_STANDBY=true to seed this node`,
    );
  }
  const { seed } = await import('./seed.ts');
  await seed(config, source, parts);
}
