// What happens to the release while a client pushes. Each scenario starts and ends with three members.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { checkAccess, rollWithoutSetting } from './access.ts';
import { runClient } from './clients.ts';
import { apply, get, helm, helmWithValues, kubectl, NAMESPACE, until } from './namespace.ts';
import { OUTAGES } from './outages.ts';
import { CHART, ROOT } from './release.ts';
import type { Release } from './release.ts';
import {
  abandonShrink,
  changeChartVersion,
  drainNode,
  rollBackBrokenImage,
  rollBackFailedGrowth,
  rollBackGrowth,
} from './revisions.ts';

/** @param pushed resolves when some more messages have been acknowledged. */
type Scenario = (release: Release, pushed: () => Promise<void>) => Promise<unknown>;

/** In the order in which they run on one release. */
export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  install: checkInstallation,
  upgrade: (release) => release.upgrade('podAnnotations.revision=second'),
  access: checkAccess,
  'missing-setting': rollWithoutSetting,
  leader: async (release) =>
    kubectl('delete', 'pod', `${release.name}-${(await release.membership()).leader - 1}`),
  kafka,
  'all-pods': ({ selector }) => kubectl('delete', 'pod', '-l', selector),
  'upgrade-pod-down': upgradeWhilePodIsDown,
  'lost-volume': replaceLostVolume,
  grow: scaleByHand,
  ...OUTAGES,
  scale: scaleInOneStep,
  'self-repair': repairItself,
  rollback: rollBackGrowth,
  'abandoned-shrink': abandonShrink,
  'failed-upgrade': rollBackBrokenImage,
  'failed-growth': rollBackFailedGrowth,
  drain: drainNode,
  'chart-version': changeChartVersion,
  template: applyTemplate,
};

/** The release is installed before any scenario. This checks what else the API server must accept. */
async function checkInstallation({ name }: Release): Promise<void> {
  const base = join(ROOT, 'deploy/kubernetes');
  const other = `${NAMESPACE}-kustomize`;
  await kubectl('create', 'namespace', other);
  await kubectl('apply', '--dry-run=server', '--warnings-as-errors', '-n', other, '-k', base);
  await kubectl('delete', 'namespace', other, '--wait=false');

  const values = 'env.QUEEN_RAFT_LISTEN=0.0.0.0:7400,extraEnv[0].name=QUEEN_BIND_ADDR';
  const rendered = await helm('template', name, join(ROOT, CHART), '--set', values);
  const { spec } = parseAllDocuments(rendered)
    .map((document) => document.toJS())
    .find(({ kind }) => kind === 'StatefulSet')!;
  const { env } = spec.template.spec.containers[0];
  const valuesOf = (wanted: string) => env.flatMap((it) => (it.name === wanted ? [it.value] : []));
  assert.deepEqual(valuesOf('QUEEN_RAFT_LISTEN'), ['0.0.0.0:7400']);
  assert.deepEqual(valuesOf('QUEEN_BIND_ADDR'), [undefined]);

  const render = (flag: string, value: string) =>
    helm('template', name, join(ROOT, CHART), flag, value);
  assert.match(await render('--set-string', 'image.tag=20261226'), /image: "queen-ts:20261226"/);
  const monitor = 'serviceMonitor.enabled=true,serviceMonitor.labels.release=prometheus';
  assert.match(await render('--set', monitor), /^ {4}release: prometheus$/m);
  const everyPod = 'maintenance.enabled=true,backup.enabled=true,backup.existingClaim=backups';
  const assigned = await render('--set', `${everyPod},podSecurityContext.runAsNonRoot=true`);
  assert.deepEqual(assigned.match(/\b(runAs|fsGroup)\w*/g), Array(3).fill('runAsNonRoot'));
}

async function kafka({ name }: Release): Promise<void> {
  const hosts = [0, 1, 2].map((it) => `${name}-${it}.${name}-members.${NAMESPACE}.svc`);
  // The names of pods that have just restarted may be cached.
  const found = await until('a Kafka round trip', () => runClient('kafka', name));
  assert.deepEqual(new Set(found.split(',')), new Set(hosts));
}

async function upgradeWhilePodIsDown(release: Release, pushed: () => Promise<void>): Promise<void> {
  const restart = await release.takeDown(0);
  const others = async () => (await release.podIds()).slice(1);
  const refusalCount = async (): Promise<number> => {
    const { items } = await get('events', '--field-selector', 'reason=FailedDelete');
    const refusals = items.filter(({ message }) => message.includes('another member is down'));
    return refusals.reduce((sum, { count }) => sum + count, 0);
  };
  const [before, pods] = [await refusalCount(), await others()];
  await release.upgrade('podAnnotations.revision=third');
  await until('the rollout to be held', async () => (await refusalCount()) > before);
  await pushed();
  assert.deepEqual(await others(), pods, 'a pod was deleted while another was down');
  await restart();
}

async function replaceLostVolume(release: Release, pushed: () => Promise<void>): Promise<void> {
  await release.loseVolume(1);
  await until(
    'the empty node to be refused',
    async () => (await release.membership()).members[1].identityRefused,
  );
  await pushed();
  const [{ ready }] = (await release.pods())[1].status.containerStatuses;
  assert.equal(ready, false, 'a node without its data was ready');
  await release.cli('cluster', 'replace', '2', '--yes');
}

async function scaleByHand(release: Release): Promise<void> {
  const pods = await release.podIds();
  await release.upgrade('replicas=5');
  for (const ordinal of [3, 4]) await release.addMember(ordinal);
  await release.rolledOut();
  await release.verify();
  for (const id of ['5', '4']) await release.cli('cluster', 'remove', id, '--yes');
  await release.upgrade('replicas=3');
  await release.deleteClaims(3, 4);
  assert.deepEqual(await release.podIds(), pods, 'scaling restarted a pod');
}

async function scaleInOneStep(release: Release): Promise<void> {
  for (const values of ['autoMembership.enabled=true', 'replicas=5', 'replicas=3']) {
    await release.upgrade(values, '--wait');
    await release.rolledOut();
    await release.verify();
  }
  await release.deleteClaims(3, 4);
}

/** While pod 0 is down, the cluster must not shrink to it. It then comes back without its volume. */
async function repairItself(release: Release): Promise<void> {
  await release.upgrade('autoMembership.enabled=true');
  await release.rolledOut();
  await release.takeDown(0);
  await until('the loss', async () => !(await release.membership()).members[0].live);
  await assert.rejects(release.upgrade('replicas=1'), /no majority/);
  await release.upgrade('replicas=3');
  await release.loseVolume(0);
}

/** As Argo CD and `helm template | kubectl apply` do: the chart cannot look at the cluster. */
async function applyTemplate(release: Release): Promise<void> {
  const values = await helm('get', 'values', release.name, '-o', 'yaml');
  const render = () => helmWithValues(values, 'template', release.name, join(ROOT, CHART));
  const rendered = await render();
  assert.ok(rendered === (await render()), 'two renderings differ');
  await apply(rendered);
  await release.rolledOut();
  // Only a pod that starts reads the token.
  await kubectl('delete', 'pod', `${release.name}-0`);
}
