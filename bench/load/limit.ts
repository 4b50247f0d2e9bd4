// Names what limits a load, from the use of the members' threads and from where a push spends its time.

import { sumOf } from '../runner/statistics.ts';
import type { MemberUse } from './member-use.ts';
import type { LoadResult } from './result.ts';

/** A thread that runs or is ready to run for this share of the time is full. */
export const FULL = 0.85;
/** A thread that waits for a core for this share of the time is held back by other threads. */
const STARVED = 0.25;
/** Even this share of refused pushes lowers the rate, because the pause before a retry lasts for many pushes. */
const OFTEN_REFUSED = 0.01;
const RATE_REACHED = 0.97;

type Measured = Pick<LoadResult, 'pushedPerSecond' | 'generator' | 'errors'> & {
  readonly options: Pick<LoadResult['options'], 'rate' | 'producers' | 'partitions' | 'batch'>;
  readonly latencies: { readonly push: Record<'p50' | 'count', number> };
};

/** Returns one sentence. `members` is not empty. */
export function limitOf(result: Measured, members: readonly MemberUse[]): string {
  const threads = members.flatMap(({ url, threads: all }) =>
    Object.entries(all).map(([kind, it]) => ({ ...it, url, name: `the ${kind} thread of ${url}` })),
  );
  const busiest = highest(threads, ({ run }) => run);
  const starved = highest(threads, ({ wait }) => wait);
  const full = threads.filter(({ run, wait }) => run + wait >= FULL && wait < STARVED);
  const busy = ({ name, run }: typeof busiest): string =>
    `${name}, which runs ${percent(run)} of the time`;
  const { rate } = result.options;
  if (rate > 0 && result.pushedPerSecond >= RATE_REACHED * rate)
    return `none below --rate. The busiest is ${busy(busiest)}`;
  const refused = refusedShare(result);
  if (refused >= OFTEN_REFUSED)
    return `refusals: ${percent(refused)} of the pushes got a 429 and were retried. The busiest is ${busy(busiest)}`;
  if (full.length > 0) return busy(highest(full, ({ run, wait }) => run + wait));
  if (starved.wait >= STARVED)
    return `the cores: ${starved.name} waits for one ${percent(starved.wait)} of the time`;
  if (result.generator.busiestThread >= FULL) return 'the generator: raise --processes';
  return longestWait(result, members);
}

function refusedShare({ errors, latencies }: Measured): number {
  const refused = sumOf(
    Object.entries(errors).map(([what, count]) => (what.startsWith('push 429') ? count : 0)),
  );
  return refused / Math.max(1, refused + latencies.push.count);
}

/** No thread is full, so the rate is the pushes in flight divided by the time that each takes. */
function longestWait(
  { options, latencies, pushedPerSecond }: Measured,
  members: readonly MemberUse[],
): string {
  const leading = members.find(({ leader }) => leader !== undefined);
  if (leading?.leader === undefined) return 'no thread of these members: list the leader in --url';
  const { replicationMs, pushMs, megabytesPerSecond } = leading.leader;
  const followers = members.filter((it) => it !== leading);
  // A commit needs the leader's disk and the faster follower's.
  const follower = followers.toSorted((a, b) => a.writeMs - b.writeMs)[0] ?? leading;
  const writer = highest([leading, follower], ({ writeMs }) => writeMs);
  const inFlight = Math.min(options.producers, options.partitions) * options.batch;
  // With a rate that is not reached, latency includes the time since the push was due.
  const roundTripMs = Math.min(latencies.push.p50, (1000 * inFlight) / pushedPerSecond);
  const waits = [
    {
      // An entry waits for the running write, and then for its own.
      ms: replicationMs - 2 * follower.writeMs,
      what: `the link from the leader to the followers, at ${(8 * megabytesPerSecond).toFixed(0)} Mbit/s to each`,
    },
    { ms: 2 * writer.writeMs, what: `the log writes of ${writer.url}` },
    { ms: roundTripMs - pushMs, what: 'the way from the generator to the leader and back' },
  ];
  const { ms, what } = highest(waits, (it) => it.ms);
  return `${what}: a push waits ${ms.toFixed(1)} ms there, and no thread is full. Raise --producers to see whether that is latency or capacity`;
}

function highest<T>(all: readonly T[], valueOf: (it: T) => number): T {
  return all.reduce((best, it) => (valueOf(it) > valueOf(best) ? it : best));
}

/** A share as a percentage. */
export function percent(share: number): string {
  return `${(100 * share).toFixed(0)} %`;
}
