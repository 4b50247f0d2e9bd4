// What `doctor` says about pipelines before an upgrade. A mock gives the job lists of release 0.7.0.

import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

const CHILDREN = { total: 2, waiting: 0, running: 0, completed: 1, failed: 0, cancelled: 0 };

/** The cluster version that each member supports, the asked one first. Or the node's release, if the token may not see the members. */
type Broker = readonly number[] | string;

const OLD: Broker = [8];

/** Runs `doctor`. Without `broker` the versions are those of the test broker. `list` responds to each request for a page of jobs. */
async function examine(
  broker: Broker | undefined,
  list: (state: string, page: number) => Response,
) {
  const { queen, json, forward } = await startCli();
  const real = await queen.admin.getMembers();
  const members = (): Response =>
    typeof broker === 'string'
      ? Response.json({ error: 'not for a tenant', code: 'forbidden' }, { status: 403 })
      : Response.json({
          ...real,
          clusterVersion: 8,
          members: broker!.map((supportedVersion, i) => ({
            ...real.members[0],
            nodeId: i + 1,
            local: i === 0,
            supportedVersion,
          })),
        });
  const listed: string[] = [];
  const rows = await json('doctor', {
    fetch: (url, init) => {
      const { pathname, searchParams: query } = new URL(url);
      if (pathname === '/health') return Response.json({ version: broker });
      if (pathname.endsWith('/status/members') && broker) return members();
      if (pathname !== '/api/v1/jobs') return forward(url, init);
      listed.push(query.get('state')!);
      return list(query.get('state')!, Number(query.get('after')));
    },
  });
  const finding = (name: string) => rows.find(({ check }) => check === name);
  return { pipelines: finding('pipelines'), dependencies: finding('dependencies'), listed };
}

/** Gives one job on each page. */
function pagesOf(jobs: readonly Record<string, unknown>[]) {
  return (state: string, page: number) => {
    const own = jobs.filter((it) => it.state === state).map((it) => ({ queue: 'docs', ...it }));
    const next = page + 1 < own.length ? String(page + 1) : undefined;
    return Response.json({ jobs: own.slice(page, page + 1), next });
  };
}

const backlog = Array.from({ length: 11 }, (_, n) => ({ id: `plain-${n}`, state: 'waiting' }));

test('names the open pipelines, and the failed ones that a retry may continue', async () => {
  const failed = { state: 'failed', step: 1, failedWith: 'child' };
  const { pipelines, dependencies } = await examine(
    OLD,
    pagesOf([
      { id: 'child', state: 'waiting', parent: 'waits', parentStep: 0 },
      { id: 'task', state: 'waiting', waitingFor: 'step', historyLength: 1 },
      { id: 'waits', state: 'waiting', step: 1, waitingFor: 'children' },
      { id: 'runs', state: 'running', step: 2 },
      { id: 'plain', state: 'failed' },
      { id: 'by-child', ...failed, children: { ...CHILDREN, failed: 1 } },
      { id: 'cancelled-child', ...failed, children: { ...CHILDREN, cancelled: 1 } },
      { id: 'removed-child', ...failed, children: CHILDREN },
      { id: 'by-itself', state: 'failed', step: 1, children: { ...CHILDREN, cancelled: 1 } },
    ]),
  );
  expect(pipelines).toMatchObject({
    status: 'warn',
    detail:
      'open pipelines: runs of docs, waits of docs; failed pipelines that a retry may continue: by-child of docs, by-itself of docs',
    fix: expect.stringMatching(/^Before the upgrade, let .* finish, .*`queen-ts job retry ID`/),
  });
  expect(dependencies.status).toBe('ok');
});

test('is content once it has read every job and found no pipeline', async () => {
  const { pipelines } = await examine(OLD, pagesOf(backlog.slice(1)));
  expect(pipelines.status).toBe('ok');
});

test.each([
  ['skip', []],
  ['warn', [{ id: 'waits', state: 'waiting', step: 1 }]],
])('says that it has stopped early, with the status %s', async (status, newest) => {
  const { pipelines, listed } = await examine(OLD, pagesOf([...newest, ...backlog]));
  expect(pipelines).toMatchObject({
    status,
    detail: expect.stringMatching(/; the search stopped after the newest 10 waiting jobs$/),
    fix: expect.stringContaining('queen-ts job list'),
  });
  expect(listed.filter((it) => it === 'waiting')).toHaveLength(10);
});

test.each([
  ['an upgraded cluster', undefined, 'ok'],
  ['upgraded members that hold the old cluster version', [9, 9], 'ok'],
  ['an upgraded node beside an old member', [9, 8], 'skip'],
  ["a tenant's token on a later release", '0.10.0', 'ok'],
])('lists no job for %s', async (_, broker, status) => {
  const { pipelines, listed } = await examine(broker, pagesOf(backlog));
  expect(pipelines.status).toBe(status);
  // The checks of dependencies and of blocked jobs read these lists.
  expect(listed).toEqual(['failed', null]);
});

test.each([
  ['an old node beside an upgraded member', [8, 9]],
  ["a tenant's token on 0.7.0", '0.7.0'],
])('searches the jobs for %s', async (_, broker) => {
  const { pipelines } = await examine(broker, pagesOf([{ id: 'a', state: 'waiting', step: 1 }]));
  expect(pipelines.status).toBe('warn');
});

test('skips both checks for a token that may not list jobs', async () => {
  const { pipelines, dependencies } = await examine(OLD, () =>
    Response.json({ error: 'name a queue', code: 'scope_denied' }, { status: 403 }),
  );
  expect([pipelines.status, dependencies.status]).toEqual(['skip', 'skip']);
});
