// Every benchmark by name. A new one is a file in `benchmarks/` and a line here. Only the benchmark
// that runs is loaded, so that the others' dependencies take no memory.

import type { Benchmark } from './runner/benchmark.ts';

/** The registry. */
export const BENCHMARKS: Record<string, () => Promise<{ readonly benchmark: Benchmark }>> = {
  auth: () => import('./benchmarks/auth.ts'),
  backlog: () => import('./benchmarks/backlog.ts'),
  backup: () => import('./benchmarks/backup.ts'),
  bars: () => import('./benchmarks/bars.ts'),
  binary: () => import('./benchmarks/binary.ts'),
  'catch-up': () => import('./benchmarks/catch-up.ts'),
  compare: () => import('./benchmarks/compare.ts'),
  ids: () => import('./benchmarks/ids.ts'),
  edge: () => import('./benchmarks/edge.ts'),
  efficiency: () => import('./benchmarks/efficiency.ts'),
  engine: () => import('./benchmarks/engine.ts'),
  entity: () => import('./benchmarks/entity.ts'),
  ephemeral: () => import('./benchmarks/ephemeral.ts'),
  failover: () => import('./benchmarks/failover.ts'),
  hot: () => import('./benchmarks/hot.ts'),
  kafka: () => import('./benchmarks/kafka.ts'),
  limits: () => import('./benchmarks/limits.ts'),
  parked: () => import('./benchmarks/parked.ts'),
  partitions: () => import('./benchmarks/partitions.ts'),
  'peer-calls': () => import('./benchmarks/peer-calls.ts'),
  peers: () => import('./benchmarks/peers.ts'),
  profile: () => import('./benchmarks/profile.ts'),
  push: () => import('./benchmarks/push.ts'),
  queues: () => import('./benchmarks/queues.ts'),
  restart: () => import('./benchmarks/restart.ts'),
  retention: () => import('./benchmarks/retention.ts'),
  scenarios: () => import('./benchmarks/scenarios.ts'),
  schedules: () => import('./benchmarks/schedules.ts'),
  soak: () => import('./benchmarks/soak.ts'),
  start: () => import('./benchmarks/start.ts'),
  state: () => import('./benchmarks/state.ts'),
  steady: () => import('./benchmarks/steady.ts'),
  sustained: () => import('./benchmarks/sustained.ts'),
  'test-broker': () => import('./benchmarks/test-broker.ts'),
  timers: () => import('./benchmarks/timers.ts'),
  totals: () => import('./benchmarks/totals.ts'),
};
