// The product's message store on the disk of one process.

import { RepairPending } from '@queen-ts/cluster';
import type { Repairs } from '@queen-ts/storage';
import { FailureLatch, inlineRunner, SegmentStore } from '@queen-ts/storage/testing';
import type { SourceRecords } from '@queen-ts/storage/testing';
import type { World } from '../world/world.ts';
import type { DiskUser, SimDisk } from './disk.ts';

/** What a record is taken to need on disk. */
const RECORD_BYTES = 200;

/** Parts of a store. */
interface StoreParts {
  readonly disk: SimDisk;
  readonly user: DiskUser;
  readonly world: World;
  readonly records: SourceRecords;
  readonly drop: (index: number) => Promise<void>;
}

/** Opens the store. Another member always has a copy of a damaged segment, so a failure of the store is a violation. */
export async function openStore({
  disk,
  user,
  world,
  records,
  drop,
}: StoreParts): Promise<SegmentStore> {
  const files = disk.segments.open((operation) => disk.beforeFileOperation(user, operation));
  const { limits, othersPollUs = limits.pollUs } = world.profile.store;
  const store = await SegmentStore.open({
    files,
    limits: disk.nodeId === 1 ? limits : { ...limits, pollUs: othersPollUs },
    repairs: repairsOf(world, disk),
    jobs: inlineRunner(
      () => ({ files, records }),
      () => disk.turn(user),
    ),
    latch: new FailureLatch((error) =>
      user.run(() => {
        throw error;
      }),
    ),
    incarnation: disk.incarnation,
    lastIndex: disk.lastIndex,
    log: {
      get droppedIndex() {
        return disk.droppedIndex;
      },
      startIndex: () => disk.startIndex,
      storedBytes: async (after, last) => RECORD_BYTES * Math.max(0, last - after),
      drop: (index) => drop(index).then(() => true),
    },
  });
  postponeStart(store, world);
  return store;
}

/** Keeps the store idle until the profile's `startAtUs`. */
function postponeStart(store: SegmentStore, world: World): void {
  const [start, stop] = [store.start.bind(store), store.stop.bind(store)];
  let cancel: (() => void) | undefined;
  store.start = (host) => {
    const waitUs = world.profile.store.startAtUs - world.time.nowUs;
    if (waitUs <= 0) return start(host);
    cancel = host.scheduler.after(waitUs, () => {
      world.count('storeStartedLate');
      start(host);
    });
  };
  store.stop = () => {
    cancel?.();
    return stop();
  };
}

function repairsOf(world: World, { nodeId, segmentDamage }: SimDisk): Repairs {
  return {
    unavailable() {
      world.count('readAwaitsRepair');
      return new RepairPending();
    },
    onChange(state, fault) {
      const text = `node ${nodeId}: ${state}: ${fault}`;
      world.trace.add(() => text);
      if (state === 'repaired') world.count('segmentRepaired');
      // A repair would hide a bug that loses or corrupts a file.
      else if (!segmentDamage.isPresent) world.violate('only faults damage segments', text);
    },
  };
}
