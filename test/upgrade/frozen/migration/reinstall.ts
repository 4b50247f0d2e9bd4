// Gives a stopped node the data that a member has after it has caught up from that node.

import { cp, rm } from 'node:fs/promises';
import { openDataDirectory } from '@queen-ts/storage';
import type { DataDirectoryOptions } from '@queen-ts/storage';
import { directoryOptions } from './archives.ts';

/** Replaces the log, segments and checkpoints of node 1 with its own snapshot, and appends the later entries again. */
export async function reinstall(path: string): Promise<void> {
  const copy = `${path}.source`;
  await cp(path, copy, { recursive: true });
  const [source, target] = [await open(copy), await open(path)];
  try {
    const outgoing = (await source.directory.snapshots.open())!;
    const incoming = await target.directory.snapshots.receive();
    for (let piece; (piece = await outgoing.next());) await incoming.accept(piece);
    await outgoing.close();
    const { position } = await incoming.finish();
    await target.log.install!(position);
    const tail = { from: position.index + 1, toExclusive: source.log.lastIndex + 1 };
    const entries = source.log.entries({ ...tail, maxBytes: Infinity });
    if (entries.length > 0) await target.log.append(entries);
  } finally {
    await Promise.all([source.directory.close(), target.directory.close()]);
    await rm(copy, { recursive: true });
  }
}

async function open(path: string) {
  const directory = await openDataDirectory(directoryOptions(path) as DataDirectoryOptions);
  const loaded = await directory.checkpoints.load({ begin() {}, piece() {} });
  return { directory, log: await directory.openLog({ from: loaded!.position }) };
}
