// One client of the current SDK, with default forms, works against a cluster of the last release, through its
// upgrade, and uses the cheapest forms afterwards. Its requests go to every member in turn.

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { Queen } from '@queen-ts/client';
import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import { expect, it, onTestFinished } from 'vitest';
import { MemberCluster } from '../e2e/cluster/harness/member-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { buildRelease } from './build-release.ts';
import { metric } from './metric.ts';
import { CURRENT, RELEASES } from './releases.ts';

const DEADLINE_MS = 600_000;
const PARTITIONS = 500;

/** The longest time for which the SDK avoids a form that a broker has refused. */
const FORM_REST_MS_MAX = 300_000;

/** Moves the monotonic clock of this process forward, for the rest of the test. */
function skipTime(ms: number): void {
  const now = performance.now.bind(performance);
  performance.now = () => now() + ms;
  onTestFinished(() => void (performance.now = now));
}

/** Collects `status path type` of every response that this process gets. */
function recordResponses() {
  const seen = new Set<string>();
  const note = ({ request, response }) => {
    const types = `${request.getHeader('content-type')} ${response.headers['content-type']}`;
    seen.add(`${response.statusCode} ${request.path.split('?')[0]} ${types}`);
  };
  subscribe('http.client.response.finish', note);
  onTestFinished(() => void unsubscribe('http.client.response.finish', note));
  return (pattern: RegExp) => [...seen].some((line) => pattern.test(line));
}

it.each(RELEASES.slice(-1))(
  'loses, repeats and reorders nothing, from %s on',
  async (commit) => {
    const checkout = await buildRelease(commit);
    const cluster = await MemberCluster.found({ size: 3, checkout });
    onTestFinished(() => cluster.dispose());
    const queen = new Queen({
      urls: cluster.urls,
      loadBalancingStrategy: 'round-robin',
      handleSignals: false,
    });
    onTestFinished(() => queen.close());
    const queue = () => queen.queue<number>('q').group('g');
    let rounds = 0;
    const round = async () => {
      const next = Array<number>(PARTITIONS).fill(6 * rounds);
      const problems: unknown[] = [];
      let completed = 0;
      const worker = queue()
        .concurrency(16)
        .each()
        .consume(({ partition, data }) => {
          if (data !== next[Number(partition)]!++) problems.push(`${data} in ${partition}`);
        })
        .on('completed', () => (completed += 1))
        .onAckError((_, error) => problems.push(error));
      for (let data = 6 * rounds; data < 6 * (rounds + 1); data += 1) {
        await Promise.all(next.map((_, partition) => queue().send(data, { partition })));
      }
      await eventually('all are completed', () => completed >= 6 * PARTITIONS, 60_000);
      await worker.close();
      expect(problems).toEqual([]);
      expect(await queen.admin.getQueueDepth('q', 'g')).toMatchObject({ pending: 0 });
      rounds += 1;
    };

    await round();
    await round();
    for (const id of cluster.members) {
      expect(await cluster.terminate(id)).toBe(0);
      cluster.member(id).checkout = CURRENT;
      await cluster.member(id).start({ QUEEN_HTTP_WORKERS: '1' });
      await cluster.healthy();
      await round();
    }
    for (const id of cluster.members) {
      await expect
        .poll(() => metric(cluster.member(id), 'queen_cluster_version'))
        .toBe(CLUSTER_VERSION_MAX);
    }
    const sawSince = recordResponses();
    skipTime(FORM_REST_MS_MAX);
    const cheapest = [
      /^200 \/api\/v1\/ack\/leases .*x-queen-pop/,
      /^201 \/api\/v1\/push .*x-queen-push/,
    ];
    await eventually(
      'the cheapest forms',
      () => round().then(() => cheapest.every(sawSince)),
      DEADLINE_MS / 2,
    );
  },
  DEADLINE_MS,
);
