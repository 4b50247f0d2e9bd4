// GET /metrics (a JSON summary) and GET /metrics/prometheus.

import type { Registry } from 'prom-client';
import type { Edge } from '../../edge.ts';
import { NO_STORE } from '../../http/response/responses.ts';
import { escapeControls } from '../../logging/controls.ts';
import { raftView } from '../../metrics/raft-view.ts';
import type { ProcessCounter } from '../../monitoring/history/columns.ts';
import type { Shown } from '../contract/index.ts';
import type { MetricsSummary } from './schemas.ts';

/** The JSON summary of this node. */
export function summary({
  admin,
  broker,
  clock,
  counters,
  monitor,
  startedUs,
}: Edge): Shown<typeof MetricsSummary> {
  const perSecond = monitor.recorder.rates();
  const sumOf = (...names: ProcessCounter[]): { total: number; rate: number } => ({
    total: names.reduce((sum, it) => sum + counters[it], 0),
    rate: names.reduce((sum, it) => sum + perSecond[it], 0),
  });
  const { rss, heapTotal, heapUsed, external, arrayBuffers } = process.memoryUsage();
  const { user, system } = process.cpuUsage();
  return {
    uptime: Math.floor((clock.monotonicUs() - startedUs) / 1e6),
    requests: sumOf('pushRequests', 'popRequests', 'ackRequests'),
    messages: sumOf('pushMessages', 'popMessages'),
    memory: { rss, heapTotal, heapUsed, external, arrayBuffers },
    cpu: { user, system },
    engine: 'raft',
    raft: raftView(broker.status(), admin.view()),
  };
}

/** The metrics in the Prometheus text format. */
export async function prometheus(registry: Registry): Promise<Response> {
  const text = withVisibleControls(await registry.metrics());
  return new Response(text, { headers: { 'Content-Type': registry.contentType, ...NO_STORE } });
}

/**
 * Labels hold users' names, and the format doubles a backslash. One that already looks like an escape is escaped too,
 * so that two names never share a series.
 */
function withVisibleControls(text: string): string {
  return escapeControls(text.replace(/\\\\(?=u[\da-f]{4})/g, '\\\\u005c'), '\\\\');
}
