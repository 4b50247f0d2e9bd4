// Logs with a purged archive, written by a release's own storage package. Their content follows from the indexes.

import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SeededRng } from '@queen-ts/base';
import { makeDataDir } from '../../../support/broker-process.ts';
import { pack } from '../tar.ts';

/** The folder of each log, and its directory version. Version 1 purges whole chunks, and later ones rewrite the record. */
export const ARCHIVES = Object.entries({ plain: 1, packed: 3 });

/** The purged records between the first ones and the last one fill a whole page of the purge map. */
export const LAST_ARCHIVED = 66_000;
export const LAST_INDEX = LAST_ARCHIVED + 2;

/** Four chunks. */
const PAYLOAD_BYTES = 200_000;

/** The archived records that are left, each with its kept ranges. All others are purged. */
export const KEPT = new Map(
  Object.entries({
    1: [[0, PAYLOAD_BYTES]],
    3: [[10, 5000]],
    4: [[65_000, 66_000]],
    6: [
      [100, 200],
      [199_000, PAYLOAD_BYTES],
    ],
    [LAST_ARCHIVED]: [[0, PAYLOAD_BYTES]],
  }).map(([index, ranges]) => [
    Number(index),
    ranges.map(([from, toExclusive]) => ({ from: from!, toExclusive: toExclusive! })),
  ]),
);

/** The entry at an index. Its payload repeats every 251 bytes, so no two chunks are equal. */
export function entryAt(index: number) {
  const length = index < 8 || index >= LAST_ARCHIVED ? PAYLOAD_BYTES : 0;
  const payload = Uint8Array.from({ length }, (_, at) => (at + index) % 251);
  const head = new TextEncoder().encode(`head ${index}`);
  return { index, term: 1, type: 'command' as const, head, payload };
}

/** What `openDataDirectory` needs. Nothing runs in the background. */
export function directoryOptions(path: string) {
  return { path, nodeId: 1, rng: new SeededRng(1), schedule: () => () => undefined };
}

/** Packs each log, with a checkpoint at its last archived entry. */
export async function freezeArchives(checkout: string, archive: string): Promise<void> {
  const storage = await import(
    pathToFileURL(join(checkout, 'packages/storage/dist/index.js')).href
  );
  const folder = await makeDataDir();
  const indexes = Array.from({ length: LAST_INDEX }, (_, i) => i + 1);
  for (const [name, version] of ARCHIVES) {
    const directory = await storage.openDataDirectory(directoryOptions(join(folder, name)));
    await directory.version.raise(version);
    const log = await directory.openLog({});
    await directory.hardState.save({ term: 1, votedFor: 0, commitIndex: 0 });
    await log.append(indexes.map(entryAt));
    const writer = await directory.checkpoints.begin();
    await writer.write(Uint8Array.of(1));
    const membership = Uint8Array.of(1);
    await writer.finish({ index: LAST_ARCHIVED, clusterId: 'c', digest: 'd', membership });
    await log.compact(LAST_ARCHIVED);
    const partlyDead = indexes.slice(1, LAST_ARCHIVED - 1);
    await log.archive.purge(partlyDead.map((index) => ({ index, kept: KEPT.get(index) ?? [] })));
    await log.archive.reclaim();
    await directory.close();
  }
  await pack(folder, archive);
  await rm(folder, { recursive: true });
}
