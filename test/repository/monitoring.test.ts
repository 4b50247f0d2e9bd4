// The alert rules, the dashboard and the KEDA example, checked with promtool and against a running node.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Queen } from '@queen-ts/client';
import { HEALTH_THRESHOLDS } from '@queen-ts/client/internal';
import { createLog, readConfig, startNode } from '@queen-ts/server';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { promtool, USES_PROMTOOL } from '../support/promtool.ts';

const ROOT = join(import.meta.dirname, '../..');
const FILES = 'deploy/helm/queen-ts/files';
/** Prometheus adds these; together they identify a cluster. */
const TARGET_LABELS = ['namespace', 'job'];
const read = (file) => readFileSync(join(ROOT, file), 'utf8');
const matches = (text, pattern) => [...text.matchAll(pattern)].map(([, first]) => first);

const alerts = parse(read(`${FILES}/alerts.yaml`)).groups.flatMap(({ rules }) => rules);
const dashboard = JSON.parse(read(`${FILES}/dashboard.json`));
const queries = [
  ...alerts.map(({ expr }) => expr),
  ...dashboard.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr)),
  ...parse(read('deploy/monitoring/keda.yaml')).spec.triggers.map(({ metadata }) => metadata.query),
];

const folder = mkdtempSync(join(tmpdir(), 'queen-ts-monitoring-'));
let node;
let queen;
let scraped;

beforeAll(async () => {
  const config = readConfig({
    PORT: '0',
    QUEEN_BIND_ADDR: '127.0.0.1',
    QUEEN_RAFT_DIR: join(folder, 'data'),
    QUEEN_KAFKA_EMBEDDED: 'true',
    QUEEN_KAFKA_ADDR: '127.0.0.1:0',
  });
  const log = createLog({ logLevel: 'silent', logJson: true, nodeId: 1 }, { write: () => {} });
  node = await startNode(config, { log, onFailure: (error) => expect.fail(String(error)) });
  const url = `http://127.0.0.1:${node.address.port}`;
  queen = new Queen({ url, handleSignals: false });
  for (const name of ['orders', 'odd "name",\\\n']) {
    await queen.queue(name).push([{ data: 1 }, { data: 2 }]);
    await queen.ack(await queen.queue(name).group('billing').batch(1).wait(false).pop());
  }
  scraped = await (await fetch(`${url}/metrics/prometheus`)).text();
});

afterAll(async () => {
  await queen?.close();
  await node?.stop();
  rmSync(folder, { recursive: true });
});

it('every query names only metrics and labels that a node serves', () => {
  const families = new Set(matches(scraped, /^# TYPE (\w+)/gm));
  const variables = dashboard.templating.list.map(({ query }) => query);
  const selectors = [...queries, ...variables].flatMap((query) => [
    ...query.matchAll(/\b((?:queen|process|nodejs)_\w+)(?:\{([^}]*)\})?/g),
  ]);
  expect(selectors.length).toBeGreaterThan(50);
  for (const [selector, name, labels = ''] of selectors) {
    // The open files are known only on Linux.
    if (process.platform !== 'linux' && name.endsWith('_fds')) continue;
    expect(families, selector).toContain(name.replace(/_bucket$/, ''));
    const samples = matches(scraped, new RegExp(`^${name}(\\W.*)`, 'gm')).join();
    // A family whose event has not happened on this node has no series, and so shows no labels.
    if (samples === '') continue;
    for (const label of matches(labels, /(\w+)=/g).filter((it) => !TARGET_LABELS.includes(it))) {
      expect(samples, selector).toContain(`${label}="`);
    }
  }
});

it('the dashboard and the autoscaler select one cluster, also among equal release names', () => {
  const [keda, ...panels] = queries.slice(alerts.length).toReversed();
  expect(keda).toMatch(/namespace="\w+", job="[\w-]+"/);
  for (const query of panels) {
    const selectors = matches(query, /\b(?:up|(?:queen|process|nodejs)_\w+)(\{[^}]*\}|)/g);
    for (const it of selectors)
      expect(it, query).toMatch(/^\{namespace="\$namespace", job="\$job"/);
  }
});

it('every alert has a runbook section and a test in which it fires', () => {
  const names = alerts.map(({ alert }) => alert);
  expect(matches(read('docs/operating/runbook.md'), /^## (\w+)$/gm)).toEqual(names);
  expect(alerts.map(({ annotations }) => annotations.runbook)).toEqual(
    names.map((name) => `docs/operating/runbook.md#${name.toLowerCase()}`),
  );
  const fired = matches(read('deploy/monitoring/alerts.test.yaml'), /alertname="(\w+)"/g);
  expect(new Set(fired)).toEqual(new Set(names));
});

it('the alerts have the thresholds of doctor and the console', async () => {
  const [{ disk }] = (await queen.admin.getMembers()).members;
  const thresholds = Object.fromEntries(
    alerts.map(({ alert, expr }) => [alert, Number(/> ([\d.]+)\s*$/.exec(expr)?.[1])]),
  );
  expect(thresholds).toMatchObject({
    QueenDiskFilling: expect.closeTo(disk.highWatermark - HEALTH_THRESHOLDS.diskMargin),
    QueenStandbyBehind: HEALTH_THRESHOLDS.standbyLagSeconds,
    QueenClockWrong: HEALTH_THRESHOLDS.clusterClockOffsetMs / 1000,
    QueenFilesRunningOut: HEALTH_THRESHOLDS.filesUsedRatio,
    QueenStateBudgetFilling: HEALTH_THRESHOLDS.stateUsedRatio,
    QueenConsumerLagging: HEALTH_THRESHOLDS.consumerLagSeconds,
  });
});

it('the SDK reads the facts and the history of a real node', async () => {
  const { admin } = queen;
  const [member] = (await admin.getMembers()).members;
  expect(member).toMatchObject({
    disk: { highWatermark: 0.85 },
    exposure: { address: '127.0.0.1', authenticated: false, open: false },
  });
  if (process.platform === 'linux') expect(member.openFiles.used).toBeGreaterThan(3);
  const queue = 'orders';
  expect((await admin.getConsumers({ queue })).groups).toMatchObject([
    { group: 'billing', pending: 1 },
  ]);
  expect((await admin.getQueueOps({ queue, from: new Date(0) })).queues).toEqual([queue]);
  expect((await admin.getQueueLag({ queue }))[0].queueName).toBe(queue);
  expect((await admin.getQueueRates({ queue, rangeSeconds: 900 })).queues).toHaveLength(1);
  expect((await admin.getHistory({ rangeSeconds: 3600 })).stepSeconds).toBe(60);
  expect((await admin.getDlqSignatures(queue, { group: 'billing', limit: 5 })).rowsNow).toBe(0);
  expect((await admin.getStatus({ queue })).messages.total).toBe(2);
  expect((await admin.getSharedState()).queues).toBe(2);
  expect((await admin.getBuffers()).spool).toBe(false);
  expect((await admin.getNodeStatus()).nodeId).toBe(1);
});

describe.runIf(USES_PROMTOOL)('promtool', () => {
  it('parses every query and the configuration of the compose profile', () => {
    const rules = queries.map((query, i) => ({
      record: `query_${i}`,
      expr: query.replaceAll('$__rate_interval', '1m'),
    }));
    writeFileSync(
      join(folder, 'alerts.yaml'),
      JSON.stringify({ groups: [{ name: 'all', rules }] }),
    );
    const token = /SHARED_METRICS_TOKEN_FILE: (.*)/.exec(read('deploy/compose/compose.yaml'))![1]!;
    writeFileSync(join(folder, 'token'), 'secret');
    const config = read('deploy/monitoring/prometheus.yaml').replace(token, 'token');
    writeFileSync(join(folder, 'prometheus.yaml'), config);
    const { status, output } = promtool(['check', 'config', join(folder, 'prometheus.yaml')]);
    expect([status, output]).toEqual([0, expect.stringContaining(`${rules.length} rules found`)]);
  });

  it('finds no fault in the metrics of a node', () => {
    expect(promtool(['check', 'metrics'], scraped)).toEqual({ status: 0, output: '' });
  });
});
