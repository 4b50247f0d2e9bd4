// Scenarios in which Helm goes back to an earlier revision, or something other than a new image replaces pods.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { apply, get, helm, kubectl, until } from './namespace.ts';
import { CHART, ROOT } from './release.ts';
import type { Release } from './release.ts';

const ATOMIC = ['--rollback-on-failure', '--timeout=45s'];

async function settle(release: Release, values: string): Promise<void> {
  await release.upgrade(values);
  await release.rolledOut();
}

/** From five members to three and back, with the claims kept. In between, the two pods appear without a Helm upgrade. */
export async function rollBackGrowth(release: Release): Promise<void> {
  await settle(release, 'autoMembership.enabled=true');
  const pods = await release.podIds();
  await settle(release, 'replicas=5');
  await release.verify();
  await helm('rollback', release.name);
  await release.rolledOut();
  await release.verify();
  await startLatePods(release);
  await release.upgrade('replicas=5', '--force-conflicts');
  await release.rolledOut();
  await release.verify();
  await helm('rollback', release.name);
  await release.deleteClaims(3, 4);
  assert.deepEqual(await release.podIds(), pods, 'the rollback restarted a pod');
}

/** As if the scale-down came late: pod 3 starts with its data and pod 4 without, after the job has ended. */
async function startLatePods(release: Release): Promise<void> {
  const { name } = release;
  const { data } = await get('configmap', `${name}-peers`);
  const scale = async (replicas: number, peers: string): Promise<void> => {
    const patch = (kind: string, object: string, fields: object) =>
      kubectl('patch', kind, object, '-p', JSON.stringify(fields));
    await patch('configmap', `${name}-peers`, { data: { peers } });
    await patch('statefulset', name, { spec: { replicas } });
  };
  const hosts = [3, 4].map((it) => `${name}-${it}.${name}-members`);
  await release.deleteClaims(4);
  await scale(5, [data.peers, ...hosts.map((it, i) => `${i + 4}=${it}:7400/${it}:6632`)].join());
  for (const pod of [`${name}-3`, `${name}-4`])
    await until(`${pod} to wait`, async () => /planned size/.test(await kubectl('logs', pod)));
  assert.equal((await release.membership()).members.length, 3);
  await scale(3, data.peers);
  await release.rolledOut();
}

/** A quota keeps the job's pod from starting until Helm has given up. Then the job must run under a quota of CPU limits. */
export async function abandonShrink(release: Release): Promise<void> {
  const setQuota = (hard: object) =>
    apply({ apiVersion: 'v1', kind: 'ResourceQuota', metadata: { name: 'test' }, spec: { hard } });
  await settle(release, 'autoMembership.enabled=true,resources.limits.cpu=2');
  await setQuota({ pods: '1' });
  await assert.rejects(release.upgrade('replicas=1', '--timeout=10s'));
  assert.deepEqual(
    (await get('jobs', `--field-selector=metadata.name=${release.name}-shrink`)).items,
    [],
  );
  await setQuota({ pods: '99', 'limits.cpu': '99' });
  await helm('rollback', release.name, '--timeout=60s');
  await kubectl('delete', 'resourcequota', 'test');
  assert.equal((await release.membership()).members.length, 3);
}

/** The rollout must stop at the first pod. */
export async function rollBackBrokenImage(release: Release): Promise<void> {
  const pods = (await release.podIds()).slice(0, 2);
  const broken = ['--set-string', 'image.tag=absent', '--set', 'image.pullPolicy=Never'];
  await assert.rejects(release.upgrade('replicas=3', ...broken, ...ATOMIC), /has been rolled back/);
  assert.deepEqual((await release.podIds()).slice(0, 2), pods);
}

/** From one member to three and back, which only the first member survives. */
export async function rollBackFailedGrowth(release: Release): Promise<void> {
  const expectOneMember = async (): Promise<void> => {
    await release.deleteClaims(1, 2);
    await release.rolledOut();
    await release.verify();
    assert.equal((await release.membership()).members.length, 1);
  };
  await settle(release, 'autoMembership.enabled=true');
  await settle(release, 'replicas=1');
  await release.deleteClaims(1, 2);
  await apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: `data-${release.name}-2` },
    spec: {
      storageClassName: 'absent',
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '1Gi' } },
    },
  });
  await assert.rejects(release.upgrade('replicas=3', ...ATOMIC), /has been rolled back/);
  await expectOneMember();

  await settle(release, 'replicas=3');
  await release.verify();
  await helm('rollback', release.name);
  await expectOneMember();
  await release.upgrade('replicas=3');
}

/** The evicted pod may have no other node to go to. */
export async function drainNode(release: Release, pushed: () => Promise<void>): Promise<void> {
  await until(
    'the budget',
    async () => (await get('pdb', release.name)).status.disruptionsAllowed === 1,
  );
  const [{ spec }] = await release.pods();
  try {
    const selector = `--pod-selector=${release.selector}`;
    await kubectl('drain', spec.nodeName, selector, '--timeout=20s').catch(({ message }) =>
      assert.match(message, /disruption budget/),
    );
    await pushed();
    const ready = (await release.pods()).filter((it) => it.status.containerStatuses?.[0].ready);
    assert.ok(ready.length >= 2, 'the drain took a majority');
  } finally {
    await kubectl('uncordon', spec.nodeName);
  }
}

/** Flux adds the source's revision to the version of a chart. */
export async function changeChartVersion(release: Release): Promise<void> {
  await settle(release, 'replicas=3');
  const pods = await release.podIds();
  const folder = await mkdtemp(join(tmpdir(), 'queen-chart-'));
  try {
    for (const version of ['0.5.0+abc123', `0.5.0+${'a'.repeat(47)}.${'b'.repeat(20)}`]) {
      await helm('package', join(ROOT, CHART), '--version', version, '--destination', folder);
      await helm(
        'upgrade',
        release.name,
        join(folder, `queen-ts-${version}.tgz`),
        '--reuse-values',
      );
      await release.rolledOut();
    }
  } finally {
    await rm(folder, { recursive: true });
  }
  assert.deepEqual(await release.podIds(), pods, 'a new chart version restarted a pod');
}
