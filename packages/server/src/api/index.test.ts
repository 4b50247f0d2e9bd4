import { expect, test } from 'vitest';
import { testEdge } from '../testing/test-edge.ts';
import { ROUTES } from './index.ts';

/** Queen MQ's access levels by `METHOD /path`. The first match wins; the rest is read-write. */
const LEVELS = [
  ['public', /^GET \/(health|health\/(live|writable)|metrics|docs|api\/v1\/openapi\.json)$/],
  // These check the link token themselves.
  ['public', /^(GET \/link\/v1\/|POST \/link\/v1\/fence$)/],
  ['public', /^GET \/(auth\/me|api\/v1\/capabilities)$/],
  ['admin', /^\w+ \/api\/v1\/(system\/|stats\/refresh$|resources\/(tenant|quota)$)/],
  ['admin', /^DELETE \/api\/v1\/(consumer-groups\/|resources\/queues\/|dlq$|jobs$)/],
  ['admin', /^POST \/api\/v1\/(dead-letters|resources\/queues\/:queue)\/purge$/],
  ['admin', /^\w+ \/api\/(cp\/|v1\/tokens$)/],
  ['read-only', /^(GET \/api\/v1\/watch\/|POST \/api\/v1\/feed$)/],
  ['admin', /^GET \/api\/v1\/find\/entity$/],
  ['read-only', /^GET \/api\/v1\/(dead-letters|find|kafka)\//],
  ['admin', /^(PUT .*\/mode|POST .*\/inflight\/release)$/],
  ['read-only', /^GET \/status$/],
  ['read-only', /^GET \/api\/v1\/(status|analytics|resources\/|messages|consumer-groups|dlq)/],
  [
    'read-only',
    /^GET \/api\/v1\/(flow-control|pools|traces|kv|timers|schedules|ephemeral\/queues)/,
  ],
  ['read-only', /^POST \/api\/v1\/(fetch|fetch\/offsets|partitions\/changed|resources\/kv\/list)$/],
  ['read-only', /^POST \/(api\/v1\/consumer-groups\/positions|streams\/v1\/state\/get)$/],
  ['read-only', /^(GET \/api\/v1\/jobs|POST \/api\/v1\/jobs\/read$)/],
  // Public in Queen MQ. Its labels name tenants, queues and groups.
  ['read-only', /^GET \/metrics\/prometheus$/],
  ['write-only', /^POST \/api\/v1\/jobs$/],
  ['write-only', /^POST \/api\/v1\/(push|push\/delayed|push\/conditional|timers|ephemeral\/push)$/],
] as const;

const keyOf = ({ method, path }: { method: string; path: string }) => `${method} ${path}`;

test('every route requires the role that Queen MQ requires for its path', () => {
  const levelOf = (key: string) => LEVELS.find(([, rule]) => rule.test(key))?.[0] ?? 'read-write';
  expect(ROUTES.map((route) => [keyOf(route), route.role])).toEqual(
    ROUTES.map(keyOf).map((key) => [key, levelOf(key)]),
  );
});

test('system, Raft and metrics routes, and all that a starting node serves, are cluster-wide', () => {
  const expected = ROUTES.filter(
    ({ path, servesWithoutLeader, handlerWhileLoading }) =>
      /^\/(metrics|api\/v1\/(system|raft)\/)/.test(path) ||
      servesWithoutLeader ||
      handlerWhileLoading,
  );
  expect(expected.filter(({ scope }) => scope !== 'cluster').map(keyOf)).toEqual([]);
});

test('the app mounts each pattern of the list once, and nothing else', () => {
  const patterns = ROUTES.map(
    ({ method, path, mountPath, hasRestParameter }) =>
      `${method} ${mountPath ?? path}${hasRestParameter ? '{.+}' : ''}`,
  );
  expect(testEdge().app.routes.map(keyOf)).toEqual([...new Set(patterns)]);
});

test('a mountPath differs from its path in one literal segment, where it has a parameter', () => {
  const shape = (path: string) => path.replaceAll(/:\w+/g, ':').split('/');
  for (const { path, mountPath } of ROUTES) {
    if (mountPath === undefined) continue;
    expect(shape(mountPath).filter((segment, i) => segment !== shape(path)[i])).toEqual([':']);
  }
});
