// The current SDK against a cluster of each release, and through its upgrade. Only from 0.5.0 on does a release list its capabilities.
// A delay or a condition is honoured or refused, and never ignored.

import { Queen } from '@queen-ts/client';
import { expect, onTestFinished } from 'vitest';
import type { MemberCluster } from '../e2e/cluster/harness/member-cluster.ts';

const REFUSED = expect.stringMatching(/^(not_supported|cluster_version)$/);

const QUEUE = 'guarded';

/** Checks a cluster of the release with this cluster version, and returns the checks of its upgrade. */
export async function checkCapabilities(cluster: MemberCluster, version: number) {
  const connect = () => {
    const options = { loadBalancingStrategy: 'round-robin', handleSignals: false } as const;
    const queen = new Queen({ urls: cluster.urls, retryDelayMillis: 20, ...options });
    onTestFinished(() => queen.close());
    return queen;
  };
  /** Each call would store a message at once if its field were ignored. */
  const outcomesOf = (queen: Queen) => {
    const ahead = { expectedOffset: 7 };
    const calls = [
      queen.queue(QUEUE).send(1, { delay: '1h' }),
      queen.queue(QUEUE).send(1, ahead),
      queen.transaction().queue(QUEUE).send(1, ahead).commit(),
    ];
    return Promise.all(
      calls.map((it) => it.then(({ status }) => status).catch(({ code }) => code)),
    );
  };
  const expectedAt = (version: number) => [
    version >= 3 ? 'scheduled' : REFUSED,
    ...Array(2).fill(version >= 5 ? 'conflict' : REFUSED),
  ];
  const queen = connect();
  await queen.queue(QUEUE).create();
  expect(await queen.admin.hasCapability('kv')).toBe(version >= 6 ? true : undefined);
  const history = await Array.fromAsync(queen.queue(QUEUE).partition('p').history()).catch(
    ({ code }) => code,
  );
  // The first release ignores the field of a consistent fetch.
  expect(history).toEqual(version === 1 || version >= 5 ? [] : 'not_supported');

  return {
    async beforeEachUpgrade(): Promise<void> {
      // A new client may ask an old or a new member for the list.
      const clients = [queen, connect(), connect(), connect()];
      for (const outcomes of await Promise.all(clients.map(outcomesOf)))
        expect(outcomes).toEqual(expectedAt(version));
      if (version >= 6) return;
      const jobCalls = [
        queen.queue(QUEUE).submit(1),
        queen.transaction().queue(QUEUE).submit(1).commit(),
        queen.job('a').result(),
        queen.listJobs(),
      ];
      const codes = await Promise.all(jobCalls.map((it) => it.catch(({ code }) => code)));
      expect(codes).toEqual(Array(4).fill('not_supported'));
    },
    async afterUpgrade(): Promise<void> {
      const fresh = connect();
      await expect.poll(() => fresh.admin.hasCapability('conditionalAppends')).toBe(true);
      await expect.poll(() => queen.countJobs(), { timeout: 30_000 }).toMatchObject({ waiting: 0 });
      for (const client of [queen, fresh]) expect(await outcomesOf(client)).toEqual(expectedAt(5));
      expect(await queen.queue(QUEUE).wait(false).pop()).toEqual([]);
    },
  };
}
