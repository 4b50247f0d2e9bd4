// The operations on stored data that need no running node: verify a backup, restore one, recover a
// survivor. Each resolves with a report for the CLI to print.

import { formatUuid } from '@queen-ts/base';
import { contentsOf, loadOffline, loadStoppedMember, refound } from '@queen-ts/cluster';
import type { NodeId, StoppedMember, StoppedMemberParts } from '@queen-ts/cluster';
import { SiteState } from '@queen-ts/engine';
import { CLUSTER_VERSION_MIN } from '@queen-ts/protocol';
import { isOlder } from '@queen-ts/raft';
import {
  BackupReader,
  beginRecovery,
  CheckedBackup,
  finishRecovery,
  installBackup,
  openDataDirectory,
  openForRecovery,
  readMirrorFile,
  RestoreTarget,
  SEGMENT_REMEDY,
} from '@queen-ts/storage';
import type { DataDirectory } from '@queen-ts/storage';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { StartRefusal } from '../../system/refusal.ts';
import { runAfter, SYSTEM_CLOCK, SYSTEM_SCHEDULER, SystemRng } from '../../system/system.ts';
import { refuseOldHold } from '../data-version.ts';
import { ChainInput } from './chain-input.ts';
import type { EntryBatch } from './chain-input.ts';
import { prepareSalvage, TOLERATE_DAMAGE } from './salvage.ts';
import type { Salvage } from './salvage.ts';

const READ_BYTES = 1_048_576;
const RUNTIME = { clock: SYSTEM_CLOCK, scheduler: SYSTEM_SCHEDULER, rng: new SystemRng() };
const DIRECTORY_OPTIONS = { rng: RUNTIME.rng, schedule: runAfter };

/** The settings of the broker that apply offline. */
export interface OfflineSettings {
  /** The id of a restored node. */
  readonly nodeId: number;
  readonly dedupMemoryBytes: number;
  readonly clusterVersionMax?: number | undefined;
}

/** Checks every checksum of a backup and loads its state. `file` is `-` for standard input. */
export async function verifyBackup(
  file: string | ChainInput,
  settings: OfflineSettings,
): Promise<object> {
  return withBackup(file, async (reader) => {
    const manifest = await reader.manifest();
    const checked = await CheckedBackup.read(reader, tmpdir());
    try {
      const spillFiles = (): ReturnType<CheckedBackup['openSpillFile']> => checked.openSpillFile();
      const dedupMemory = { memoryBytesMax: settings.dedupMemoryBytes, spillFiles };
      const { engine, position } = await loadOffline({
        ...RUNTIME,
        checkpoints: checked,
        dedupMemory,
      });
      let { index } = position;
      for await (const { entries } of entriesAfter(file, index)) {
        apply(engine, entries);
        index += entries.length;
      }
      const contents = contentsOf(engine);
      engine.close();
      const backup = { ...manifest, sizeBytes: reader.sizeBytes, index };
      return { backup, contents };
    } finally {
      await checked.close();
    }
  });
}

/** Writes a new cluster of one from a backup. If it fails, `dir` is left as it was. */
export async function restoreBackup(
  { file, dir }: { readonly file: string | ChainInput; readonly dir: string },
  settings: OfflineSettings,
): Promise<object> {
  return withBackup(file, async (reader) => {
    const manifest = await reader.manifest();
    const target = await RestoreTarget.acquire(dir);
    const nodeId = settings.nodeId as NodeId;
    const options = { ...DIRECTORY_OPTIONS, path: target.stagingPath, nodeId };
    let report: object;
    try {
      await closing(await openDataDirectory(options), (directory) =>
        installBackup(directory, reader, manifest),
      );
      report = await withMember(await openDataDirectory(options), settings, async (opened) => {
        const { engine, log } = opened.member;
        for await (const batch of entriesAfter(file, log.lastIndex)) await append(opened, batch);
        const backup = { ...manifest, sizeBytes: reader.sizeBytes, index: log.lastIndex };
        const contents = contentsOf(engine);
        const newClusterId = await foundCluster(opened);
        return { dir: target.path, nodeId, newClusterId, backup, contents };
      });
    } catch (error) {
      await target.discard();
      throw error;
    }
    await target.publish();
    return report;
  });
}

interface RecoverRequest {
  readonly dir: string;
  readonly isConfirmed: boolean;
  /** Whether to give up the unreadable data of damaged segments. */
  readonly isSalvage?: boolean;
}

/** Reports on the data of a stopped member and, if `isConfirmed`, makes it a new cluster of one. */
export async function recoverMember(
  { dir, isConfirmed, isSalvage = false }: RecoverRequest,
  settings: OfflineSettings,
): Promise<object> {
  await refuseOldHold(settings.clusterVersionMax, dir);
  const directory = await openForRecovery({ ...DIRECTORY_OPTIONS, path: dir });
  return withMember(directory, settings, async (opened) => {
    const { engine, log, commitIndex, membership } = opened.member;
    if (engine.identity === undefined || membership === undefined) {
      throw new StartRefusal(
        `${directory.path}: this node never received the data of a cluster, so there is nothing to recover: use the directory of another member, or restore a backup`,
      );
    }
    // A cluster of one cannot repair a segment, and the operator is about to empty the other members.
    const damage = isSalvage ? undefined : await log.messages?.findDamage();
    if (damage !== undefined) throw new StartRefusal(`${damage}: ${SEGMENT_REMEDY}`);
    const salvage = isSalvage ? await prepareSalvage(opened.member) : undefined;
    if (!isConfirmed) await salvage?.segments.discard();
    const last = { index: log.lastIndex, term: log.term(log.lastIndex)! };
    const { floor = last } = directory.hardState.current;
    const report = {
      dir: directory.path,
      nodeId: directory.identity.nodeId,
      members: membership.members.map(({ id, role }) => ({ nodeId: id, role })),
      lastTerm: last.term,
      lastIndex: last.index,
      ...(isOlder(last, floor) && { missingUpToIndex: floor.index }),
      commitIndex,
      contents: contentsOf(engine),
      ...salvage?.report,
    };
    return { ...report, newClusterId: isConfirmed ? await foundCluster(opened, salvage) : null };
  });
}

interface OpenedMember {
  readonly directory: DataDirectory;
  readonly parts: StoppedMemberParts;
  readonly member: StoppedMember;
}

async function* entriesAfter(file: string | ChainInput, index: number): AsyncGenerator<EntryBatch> {
  if (file instanceof ChainInput) yield* file.entriesAfter(index);
}

async function append(
  { directory, member }: OpenedMember,
  { dataVersion, entries }: EntryBatch,
): Promise<void> {
  await directory.version.raise(dataVersion);
  const { term } = entries.at(-1)!;
  if (term > directory.hardState.current.term)
    await directory.hardState.save({ term, votedFor: 0, commitIndex: 0 });
  await member.log.append(entries);
  apply(member.engine, entries);
}

function apply(engine: StoppedMember['engine'], entries: EntryBatch['entries']): void {
  for (const entry of entries) if (entry.type === 'command') engine.apply(entry);
}

/** Returns the id of the new cluster. */
async function foundCluster(
  { directory, parts, member }: OpenedMember,
  salvage?: Salvage,
): Promise<string> {
  const { engine } = member;
  // Recovering a mirror promotes it, and clients that know both sites look for a higher generation.
  if ((await readMirrorFile(directory.path))?.sourceId === formatUuid(engine.identity!.clusterId))
    engine.state.feature(SiteState).site = {
      ...engine.site,
      generation: engine.site.generation + 1,
    };
  // The new checkpoint has today's format, whatever the version of the state in it.
  await beginRecovery(directory, CLUSTER_VERSION_MIN);
  const clusterId = await refound(member, parts);
  // The damaged files stay until the checkpoint is written, so that a run after a crash finds the same losses.
  await salvage?.segments.commit();
  await finishRecovery(directory);
  return formatUuid(clusterId);
}

function withMember<T>(
  directory: DataDirectory,
  settings: OfflineSettings,
  use: (opened: OpenedMember) => Promise<T>,
): Promise<T> {
  const parts: StoppedMemberParts = {
    ...RUNTIME,
    ...directory.identity,
    hardState: directory.hardState,
    checkpoints: directory.checkpoints,
    openLog: (onEntry, from) =>
      directory.openLog({ onEntry, from, messages: { repairs: TOLERATE_DAMAGE } }),
    dedupMemory: {
      memoryBytesMax: settings.dedupMemoryBytes,
      spillFiles: () => directory.openSpillFile(),
    },
  };
  return closing(directory, async () => {
    const member = await loadStoppedMember(parts);
    try {
      return await use({ directory, parts, member });
    } finally {
      member.engine.close();
    }
  });
}

async function closing<T>(
  directory: DataDirectory,
  use: (directory: DataDirectory) => Promise<T>,
): Promise<T> {
  try {
    return await use(directory);
  } finally {
    await directory.close();
  }
}

async function withBackup<T>(
  file: string | ChainInput,
  use: (reader: BackupReader) => Promise<T>,
): Promise<T> {
  if (file instanceof ChainInput) return use(new BackupReader('the full backup', file.file()));
  if (file === '-') return use(new BackupReader('standard input', process.stdin));
  const handle = await open(file, 'r');
  const stream = handle.createReadStream({ highWaterMark: READ_BYTES });
  try {
    if ((await handle.stat()).isDirectory()) {
      throw new StartRefusal(`${file}: a directory, not a backup file`);
    }
    return await use(new BackupReader(file, stream));
  } finally {
    stream.destroy();
  }
}
