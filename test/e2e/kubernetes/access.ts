// Scenarios of who gets in: the chart's defaults, and upgrades that would change them by accident.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { runClient } from './clients.ts';
import { get, helm, kubectl, until } from './namespace.ts';
import { CHART, ROOT } from './release.ts';
import type { Release } from './release.ts';

/** Nobody gets in without a token, Prometheus gets only the metrics, and no single value opens the release. */
export async function checkAccess(release: Release): Promise<void> {
  const { name } = release;
  const render = async (values: string, wanted: string) =>
    parseAllDocuments(await helm('template', name, join(ROOT, CHART), '--set', values))
      .map((document) => document.toJS())
      .find((it) => it?.kind === wanted).spec;
  const { endpoints } = await render('serviceMonitor.enabled=true', 'ServiceMonitor');
  const { credentials } = endpoints[0].authorization;
  const token = atob((await get('secret', credentials.name)).data[credentials.key]);
  const statusOf = (path: string, ...bearer: string[]) =>
    runClient('status', `http://${name}:6632${path}`, ...bearer);
  assert.equal(await statusOf('/api/v1/resources/queues'), '401');
  assert.equal(await statusOf('/api/v1/resources/queues', token), '401');
  assert.equal(await statusOf(endpoints[0].path), '401');
  assert.equal(await statusOf(endpoints[0].path, token), '200');

  await assert.rejects(release.upgrade('jwt.enabled=false'), /allowAnonymous=true/);
  await assert.rejects(release.upgrade('allowAnonymous=true'), /needs jwt.enabled=false/);
  const open = 'jwt.enabled=false,allowAnonymous=true,networkPolicy.allowedNamespaces={shop}';
  assert.deepEqual((await render(open, 'NetworkPolicy')).ingress[0].from, [
    { podSelector: {} },
    { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } } },
  ]);
}

/** A member that has lost `JWT_ENABLED` refuses to start, so the rollout stops at its first pod. */
export async function rollWithoutSetting(release: Release, pushed: () => Promise<void>) {
  const pod = `${release.name}-2`;
  const others = async () => (await release.podIds()).slice(0, 2);
  const before = await others();
  await release.upgrade('env.JWT_ENABLED=');
  await until('the refusal', async () => /JWT_ENABLED is not/.test(await kubectl('logs', pod)));
  await pushed();
  assert.deepEqual(await others(), before, 'the rollout went on');
  await helm('rollback', release.name);
}
