// Lets the benchmark ask for a checkpoint. A broker has no route for that, so this reaches into its bundle.

import { registerHooks } from 'node:module';
import { serveCalls } from './control.ts';

/** The part of `CheckpointJob` that is used here. */
interface Job {
  readonly status: { readonly durationUs: number; readonly ageUs: number | undefined };
  committed(entry: { readonly index: number }): void;
  request(index: number): void;
  suspend(): Promise<void>;
  /** A private field, by its name in the bundle. */
  $isSuspended: boolean;
}

/** Call it on the core thread, before the broker is loaded. */
export function serveCheckpoints(): void {
  let newest: { readonly job: Job; readonly index: number } | undefined;
  let requestedMs = 0;
  const watch = ({ prototype }: { readonly prototype: Job }): void => {
    const committed = Reflect.get(prototype, 'committed');
    prototype.committed = function (this: Job, entry) {
      newest = { job: this, index: entry.index };
      committed.call(this, entry);
    };
  };
  Object.assign(globalThis, { watchCheckpointJob: watch });
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      if (!url.includes('/packages/server/dist/')) return loaded;
      const source = Buffer.from(loaded.source as string).toString();
      const hasJob = source.includes('\nconst CheckpointJob = class');
      return hasJob
        ? { ...loaded, source: `${source}\nwatchCheckpointJob(CheckpointJob);` }
        : loaded;
    },
  });
  serveCalls({
    async requestCheckpoint() {
      if (newest === undefined) throw new Error('the bundle has no class CheckpointJob');
      // This drops a checkpoint that is running, for which the new one would have to wait.
      await newest.job.suspend();
      newest.job.$isSuspended = false;
      newest.job.request(newest.index + 1);
      return (requestedMs = performance.now());
    },
    checkpointSeconds() {
      const { durationUs, ageUs = Infinity } = newest!.job.status;
      const isWhole = (ageUs + durationUs) / 1000 <= performance.now() - requestedMs;
      return isWhole ? durationUs / 1e6 : 0;
    },
  });
}
