// Measures from their metrics what the members of a cluster do during a load.

import { setTimeout as delay } from 'node:timers/promises';
import { HttpConnection, LoadError, requestOnce } from '../http/connection.ts';
import { sumOf } from '../runner/statistics.ts';

const POLL_MS = 100;
const SERIAL_THREADS = ['core', 'log', 'peer', 'store'];

/** What one member did. Shares are those of the elapsed time. */
export interface MemberUse {
  readonly url: string;
  /** By kind of thread: the share in which it ran, and in which it waited for a core. `http` is the mean of the workers. */
  readonly threads: Readonly<Record<string, { readonly run: number; readonly wait: number }>>;
  readonly cores: number;
  /** The share with a log write in flight, and the mean duration of one. */
  readonly writing: number;
  readonly writeMs: number;
  readonly leader: LeaderUse | undefined;
}

/** What the leader did besides. */
export interface LeaderUse {
  /** The entries that it sent to each follower. */
  readonly megabytesPerSecond: number;
  /** The mean time from the proposal of an entry until enough followers for a commit had confirmed it. */
  readonly replicationMs: number;
  /** The mean time from the arrival of a push at the leader to its commit. */
  readonly pushMs: number;
}

type Scrape = { readonly atMs: number; readonly series: ReadonlyMap<string, number> } | undefined;

/** Begins to measure, and returns the function that ends it. It leaves out members whose threads it cannot read. */
export async function watchMembers(urls: readonly string[]): Promise<() => Promise<MemberUse[]>> {
  const before = await Promise.all(urls.map(scrape));
  const leaderAt = before.findIndex((it) => it?.series.get('queen_raft_is_leader') === 1);
  const end = new AbortController();
  const unconfirmed = leaderAt < 0 ? undefined : meanUnconfirmed(urls[leaderAt]!, end.signal);
  const finish = async (): Promise<MemberUse[]> => {
    end.abort();
    const [after, entries = 0] = await Promise.all([Promise.all(urls.map(scrape)), unconfirmed]);
    return urls.flatMap(
      (url, i) => useOf(url, [before[i], after[i]], i === leaderAt ? entries : undefined) ?? [],
    );
  };
  let result: Promise<MemberUse[]> | undefined;
  return () => (result ??= finish());
}

function useOf(
  url: string,
  [before, after]: readonly [Scrape, Scrape],
  unconfirmed: number | undefined,
): MemberUse | undefined {
  if (before === undefined || after === undefined) return undefined;
  const rateOf = (name: string): number =>
    (1000 * ((after.series.get(name) ?? 0) - (before.series.get(name) ?? 0))) /
    (after.atMs - before.atMs);
  const threadOf = (kind: string, count = 1) => ({
    run: rateOf(`queen_thread_cpu_seconds_total{thread="${kind}"}`) / count,
    wait: rateOf(`queen_thread_wait_seconds_total{thread="${kind}"}`) / count,
  });
  // It has no such metric, or has restarted.
  if (threadOf('core').run <= 0) return undefined;
  const threads = Object.fromEntries(SERIAL_THREADS.map((kind) => [kind, threadOf(kind)]));
  threads['http'] = threadOf('http', after.series.get('queen_http_workers') || 1);
  const writing = rateOf('queen_raft_log_append_seconds_total');
  const meanMs = (sum: number, name: string): number => (1000 * sum) / (rateOf(name) || Infinity);
  const pushes = (part: string): string => `queen_request_duration_seconds_${part}{op="push"}`;
  return {
    url,
    threads,
    cores: rateOf('process_cpu_seconds_total'),
    writing,
    writeMs: meanMs(writing, 'queen_raft_log_syncs_total'),
    leader:
      unconfirmed === undefined
        ? undefined
        : {
            megabytesPerSecond: rateOf('queen_raft_entry_bytes_total') / 1e6,
            // By Little's law.
            replicationMs: meanMs(unconfirmed, 'queen_raft_proposals_total'),
            pushMs: meanMs(rateOf(pushes('sum')), pushes('count')),
          },
  };
}

async function scrape(url: string): Promise<Scrape> {
  const text = await requestOnce([url], 'GET', '/metrics/prometheus').catch(withoutResponse);
  if (text === undefined) return undefined;
  const lines = text.matchAll(/^([a-z].*) (\S+)$/gm);
  const series = new Map(Array.from(lines, ([, name, value]) => [name!, Number(value)]));
  return { atMs: performance.now(), series };
}

/** The mean number of the leader's entries that too few followers have confirmed for a commit. */
async function meanUnconfirmed(url: string, signal: AbortSignal): Promise<number> {
  const connection = new HttpConnection([url]);
  const counts: number[] = [];
  // The random pause keeps the samples out of step with a paced load.
  for (; !signal.aborted; await delay(2 * POLL_MS * Math.random())) {
    const text = await connection.request('GET', '/api/v1/raft/status').catch(withoutResponse);
    if (text === undefined) continue;
    const { lastLogIndex, voters, replication } = JSON.parse(text) as LeaderStatus;
    const matches = (replication ?? []).map((it) => it.matchIndex).toSorted((a, b) => b - a);
    counts.push(lastLogIndex - (matches[Math.floor(voters / 2) - 1] ?? lastLogIndex));
  }
  connection.close();
  return sumOf(counts) / Math.max(1, counts.length);
}

interface LeaderStatus {
  readonly lastLogIndex: number;
  readonly voters: number;
  readonly replication: readonly { readonly matchIndex: number }[] | null;
}

function withoutResponse(error: unknown): undefined {
  if (!(error instanceof LoadError)) throw error;
  return undefined;
}
