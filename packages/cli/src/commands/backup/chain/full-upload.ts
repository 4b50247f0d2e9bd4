// Takes a full backup for a chain, and stores it in parts.

import { CliError } from '../../../conventions/exit.ts';
import { copyBackup } from '../download.ts';
import { nameOf } from './chain.ts';
import type { ChainEnd } from './chain.ts';
import { digestOf, encodeRecord } from './pieces.ts';
import { readingAhead } from './read-ahead.ts';
import type { BackupTarget } from './target.ts';

const PART_BYTES = 16 * 1024 * 1024;

/** The places of the manifest and of its length in a backup. */
export const MANIFEST = { LENGTH_AT: 10, AT: 18 } as const;

/** Where a full backup stands in the history of its cluster. */
export interface FullStart extends ChainEnd {
  readonly clusterId: string;
  /** Absent up to release 0.4.0. */
  readonly lineage?: string | undefined;
}

/** What an upload works with. */
interface Upload {
  readonly target: Pick<BackupTarget, 'write'>;
  /** Gets the position as soon as it is known, and returns the chain. */
  readonly onStart: (start: FullStart) => Promise<string>;
  readonly onProgress: (sizeBytes: number) => void;
}

/** Resolves with the size when the backup is complete in the target. */
export async function uploadFull(
  chunks: AsyncIterable<Uint8Array>,
  { target, onStart, onProgress }: Upload,
): Promise<number> {
  const parts: string[] = [];
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  let name: string | undefined;
  const flush = async (): Promise<void> => {
    const part = Buffer.concat(pending);
    [pending, pendingBytes] = [[], 0];
    await target.write(nameOf.part(name!, parts.length), part);
    parts.push(digestOf(part));
  };
  const write = async (bytes: Uint8Array): Promise<void> => {
    if (pendingBytes >= PART_BYTES) await flush();
    pending.push(bytes);
    pendingBytes += bytes.length;
    const start = name === undefined ? startOf(Buffer.concat(pending)) : undefined;
    if (start !== undefined) name = nameOf.full(await onStart(start), start.index, start.untilMs);
  };
  const commit = (): Promise<void> =>
    flush().then(() => target.write(`${name}.json`, encodeRecord({ parts })));
  return (
    await copyBackup(
      readingAhead(chunks),
      { write, commit, close: () => Promise.resolve() },
      onProgress,
    )
  ).sizeBytes;
}

/** Reads the first bytes of a backup. Returns undefined if they are too few. */
function startOf(bytes: Buffer): FullStart | undefined {
  const end =
    bytes.length < MANIFEST.AT ? Infinity : MANIFEST.AT + bytes.readUInt32BE(MANIFEST.LENGTH_AT);
  if (bytes.length < end) return undefined;
  const { clusterId, lineage, index, term, startedAt, lastWriteMs } = JSON.parse(
    bytes.toString('utf8', MANIFEST.AT, end),
  ) as FullStart & { startedAt: string; lastWriteMs: number };
  if (!/^[0-9a-f-]{36}$/.test(clusterId))
    throw new CliError(
      'this member has no continuous backup: upgrade it, or use `queen-ts backup create`',
    );
  return { clusterId, lineage, index, term, untilMs: Math.max(Date.parse(startedAt), lastWriteMs) };
}
