// Writes new segment files.

import { assert } from '@queen-ts/base';

import type { Segment } from './format/manifest.ts';
import type { SegmentShape } from './format/segment-writer.ts';
import type { OpenFile, Pace } from './segment-work/runner.ts';
import type { StoreParts } from './parts.ts';
import type { NewFile } from './segment-files.ts';

/** A salt that no other file of this or another node is likely to have. */
export function newSalt({ catalog }: StoreParts): number {
  return (Math.imul(catalog.nextId(), 0x9e3779b1) ^ catalog.manifest.incarnation) >>> 0;
}

/** Writes a job's output to files, syncs them and reads them back. If that fails, it removes them. */
export async function writeSegments(
  { parts, check }: { readonly parts: StoreParts; readonly check: () => void },
  reason: keyof StoreParts['writtenBytes'],
  start: (openFile: OpenFile) => AsyncIterable<Uint8Array | SegmentShape>,
  pace?: Pace,
): Promise<Segment[]> {
  const { files, catalog, jobs, writtenBytes, damage } = parts;
  const segments: Segment[] = [];
  const ids: number[] = [];
  let file: NewFile | undefined;
  const openFile: OpenFile = () => {
    check();
    return file;
  };
  try {
    for await (const output of start(openFile)) {
      check();
      if (file === undefined) ids.push(catalog.nextId());
      file ??= await files.create(ids.at(-1)!);
      if (output instanceof Uint8Array) {
        await file.append(output);
        continue;
      }
      await file.sync();
      await file.close();
      file = undefined;
      segments.push({ ...output, id: ids.at(-1)! });
      writtenBytes[reason] += output.fileBytes;
    }
    assert(file === undefined, 'a job has ended inside a segment');
    for (const segment of segments)
      for await (const _ of jobs.run('verify', segment, pace)) check();
    if (segments.length > 0) damage.noteGoodWrite();
    return segments;
  } catch (error) {
    // The first error names the cause.
    await file?.close().catch(() => undefined);
    await catalog.discard(ids);
    throw damage.ofWrite(error, ids);
  }
}
