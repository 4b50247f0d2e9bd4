// A whole node in this process, on a real data directory.

import { reservePort } from '@queen-ts/base/testing';
import type { NodeView } from '@queen-ts/cluster';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { readConfig } from '../config/config.ts';
import type { Config } from '../config/config.ts';
import { EdgeCounters } from '../monitoring/edge-counters.ts';
import { createRegistry } from '../metrics/registry.ts';
import { engineEdge } from '../testing/engine-edge.ts';
import { loneNodeView } from '../testing/fake-admin.ts';
import { RawClient } from '../testing/raw-client.ts';
import { testEdge } from '../testing/test-edge.ts';
import { bearer, JWT_ENV } from '../testing/tokens.ts';
import { createLog } from '../logging/log.ts';
import { restoreBackup } from './offline/operations.ts';
import { startNode } from './start-node.ts';
import type { RunningNode } from './start-node.ts';
import { createLoadingApp, createWaitingApp } from './starting-app.ts';

const PUSH = '{"items":[{"queue":"q","payload":{"n":1}}]}';
const TEST_MS_MAX = 30_000;

let folder: string;
const nodes: RunningNode[] = [];
const failures: unknown[] = [];
const log = createLog({ logLevel: 'silent', logJson: true, nodeId: 1 }, { write: () => {} });

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'queen-ts-node-'));
});

afterEach(async () => {
  for (const node of nodes.splice(0)) await node.stop();
  await rm(folder, { recursive: true, force: true });
  expect(failures.splice(0)).toEqual([]);
});

function config(settings: Readonly<Record<string, string>> = {}): Config {
  const QUEEN_RAFT_DIR = join(folder, 'data');
  return readConfig({ PORT: '0', QUEEN_BIND_ADDR: '127.0.0.1', QUEEN_RAFT_DIR, ...settings });
}

async function start(
  settings: Readonly<Record<string, string>> = {},
  to = log,
): Promise<RunningNode> {
  const onFailure = (error: unknown) => void failures.push(error);
  const node = await startNode(config(settings), { log: to, onFailure });
  if (node === undefined) throw new Error('nobody broke the start off');
  nodes.push(node);
  return node;
}

async function stop(node: RunningNode): Promise<void> {
  nodes.splice(nodes.indexOf(node), 1);
  await node.stop();
}

/** An entry of QUEEN_RAFT_PEERS for a node that never starts. */
async function absentPeer(id: number): Promise<string> {
  return `${id}=127.0.0.1:${await reservePort()}/127.0.0.1:${await reservePort()}`;
}

/** A log and the warnings that are written to it. */
function warnings() {
  const lines: string[] = [];
  const sink = { write: (line: string) => void lines.push(line) };
  return { lines, written: createLog({ logLevel: 'warn', logJson: true, nodeId: 1 }, sink) };
}

test(
  'data that was served with JWT is served without it only if JWT_ENABLED says so',
  async () => {
    await stop(await start());
    await stop(await start({ JWT_ENABLED: 'true', JWT_SECRET: JWT_ENV.JWT_SECRET }));
    await expect(start()).rejects.toThrow(/served with authentication.*JWT_ENABLED=false/);
    await expect(start({ QUEEN_ALLOW_ANONYMOUS: 'true' })).rejects.toThrow('JWT_ENABLED');
    await stop(await start({ JWT_ENABLED: 'false' }));
    await expect(start({ JWT_ENABLED: '' })).rejects.toThrow('JWT_ENABLED');
  },
  TEST_MS_MAX,
);

test(
  'data that was served with a tenant claim is served without it only if JWT_TENANT_REQUIRED says so',
  async () => {
    const jwt = { JWT_ENABLED: 'true', JWT_SECRET: JWT_ENV.JWT_SECRET };
    await stop(await start({ ...jwt, JWT_TENANT_CLAIM: 'org' }));
    await expect(start(jwt)).rejects.toThrow(/JWT_TENANT_CLAIM.*JWT_TENANT_REQUIRED=false/);
    await stop(await start({ ...jwt, JWT_TENANT_REQUIRED: 'false' }));
    await stop(await start({ JWT_ENABLED: 'false' }));
    await stop(await start({ ...jwt, JWT_TENANT_CLAIM: 'org' }));
  },
  TEST_MS_MAX,
);

describe('a copy of data that was served with JWT and tenants refuses to start without them', () => {
  const secured = JWT_ENV;
  const { JWT_ENABLED, JWT_SECRET } = JWT_ENV;

  async function expectRefusals(settings) {
    await expect(start(settings)).rejects.toThrow(/served with authentication/);
    await expect(start({ ...settings, JWT_ENABLED, JWT_SECRET })).rejects.toThrow(
      /served with tenants/,
    );
  }

  test('a restored backup', { timeout: TEST_MS_MAX }, async () => {
    const { address } = await start(secured);
    const headers = await bearer({ role: 'admin' });
    const backup = await fetch(`http://127.0.0.1:${address.port}/api/v1/system/backup`, {
      headers,
    });
    const [file, dir] = [join(folder, 'backup'), join(folder, 'restored')];
    await writeFile(file, backup.body!);
    await restoreBackup({ file, dir }, { nodeId: 1, dedupMemoryBytes: 2 ** 24 });
    await expectRefusals({ QUEEN_RAFT_DIR: dir });
    await stop(await start({ QUEEN_RAFT_DIR: dir, JWT_ENABLED: 'false' }));
  });

  test("a standby's seed", { timeout: TEST_MS_MAX }, async () => {
    const QUEEN_LINK_TOKEN = 'link-token-0123456789abcdef0123456789';
    const { address } = await start({ ...secured, QUEEN_LINK_TOKEN });
    await expectRefusals({
      QUEEN_RAFT_DIR: join(folder, 'standby'),
      QUEEN_LINK_SOURCE: `http://127.0.0.1:${address.port}`,
      QUEEN_LINK_SOURCE_TOKEN: QUEEN_LINK_TOKEN,
      QUEEN_LINK_STANDBY: 'true',
    });
  });

  test('a new member', { timeout: TEST_MS_MAX }, async () => {
    const places = [];
    for (const id of [1, 2])
      places.push(`${id}=127.0.0.1:${await reservePort()}/127.0.0.1:${await reservePort()}`);
    const member = (id) => ({
      QUEEN_RAFT_DIR: join(folder, `member-${id}`),
      QUEEN_RAFT_REPLICATOR: 'raft',
      QUEEN_RAFT_NODE_ID: String(id),
      QUEEN_RAFT_PEERS: places.slice(0, id).join(),
      QUEEN_RAFT_LISTEN: places[id - 1].slice(2).split('/')[0],
      QUEEN_RAFT_TOKEN: 'raft-token-0123456789abcdef0123456789',
    });
    const { address } = await start({ ...member(1), ...secured });
    await expectRefusals({ ...member(2), QUEEN_RAFT_JOIN: 'true', QUEEN_RAFT_AUTO_JOIN: 'true' });
    const status = await fetch(`http://127.0.0.1:${address.port}/health/writable`);
    expect(status.status).toBe(200);
  });
});

describe('a node', () => {
  test(
    'stores what it acknowledges, and delivers it after a restart',
    async () => {
      const first = await start();
      expect(first.isNew).toBe(true);
      const client = await RawClient.open(first.address.port);
      await client.post('/api/v1/push', PUSH);
      expect((await client.response()).json).toMatchObject([{ status: 'queued', offset: 0 }]);
      await stop(first);
      await client.ended();

      const second = await start();
      expect(second.isNew).toBe(false);
      const again = await RawClient.open(second.address.port);
      await again.get('/api/v1/pop/queue/q');
      expect((await again.response()).json).toMatchObject({ messages: [{ data: { n: 1 } }] });
    },
    TEST_MS_MAX,
  );

  test(
    'answers its waiting pops when it stops',
    async () => {
      const node = await start();
      const client = await RawClient.open(node.address.port);
      await client.get('/api/v1/pop/queue/q?wait=true&timeout=60000');
      const probe = await RawClient.open(node.address.port);
      for (let parked = 0; parked === 0;) {
        await probe.get('/metrics/prometheus');
        const { body } = await probe.response();
        parked = Number(/^queen_parked_long_polls (\d+)$/m.exec(body)?.[1]);
      }
      await stop(node);
      const response = await client.response();
      expect(response.status).toBe(204);
      expect(response.headers.get('queen-pop-reason')).toBe('empty');
      await client.ended();
      await probe.ended();
    },
    TEST_MS_MAX,
  );

  test.each([
    ['to join a cluster', { QUEEN_RAFT_JOIN: 'true' }],
    ['to found one with others', {}],
  ])(
    'that is %s, but has one of its own, says so and serves that',
    async (_name, more) => {
      const own = `127.0.0.1:${await reservePort()}`;
      const founder = {
        QUEEN_RAFT_REPLICATOR: 'raft',
        QUEEN_RAFT_PEERS: `1=${own}/127.0.0.1:${await reservePort()}`,
        QUEEN_RAFT_LISTEN: own,
        // The second start waits two of these for the other node.
        QUEEN_RAFT_ELECTION_MS: '150',
      };
      await stop(await start(founder));
      const { lines, written } = warnings();
      const joining = {
        ...founder,
        ...more,
        QUEEN_RAFT_PEERS: `${founder.QUEEN_RAFT_PEERS},${await absentPeer(2)}`,
      };
      await start(joining, written);
      const said = lines.filter((line) => line.includes('with this node as its only voter'));
      expect(said).toEqual([expect.stringContaining('"strangers":[2]')]);
    },
    TEST_MS_MAX,
  );

  test(
    'that is stopped with ephemeral messages says why they are lost',
    async () => {
      const { lines, written } = warnings();
      const node = await start({}, written);
      const client = await RawClient.open(node.address.port);
      await client.post('/api/v1/ephemeral/push', '{"queue":"q","messages":[{"payload":1}]}');
      expect((await client.response()).status).toBe(201);
      await stop(node);
      expect(lines).toEqual([
        expect.stringMatching(/"member":1,"messageCount":1,.*lost: the node .* was stopped,/),
      ]);
      await client.ended();
    },
    TEST_MS_MAX,
  );

  test('that finds its port taken leaves no data directory behind', async () => {
    const other = createServer();
    await new Promise<void>((resolve) => {
      other.listen(0, '127.0.0.1', resolve);
    });
    const { port } = other.address() as AddressInfo;
    await expect(start({ PORT: String(port) })).rejects.toMatchObject({ code: 'EADDRINUSE' });
    expect(existsSync(join(folder, 'data'))).toBe(false);
    other.close();
  });

  test(
    'that finds its directory in use lets go of its port',
    async () => {
      const first = await start();
      const port = await reservePort();
      await expect(start({ PORT: String(port) })).rejects.toMatchObject({
        code: 'DIRECTORY_LOCKED',
      });
      await expect(RawClient.open(port)).rejects.toThrow('ECONNREFUSED');
      expect(first.address.port).not.toBe(port);
    },
    TEST_MS_MAX,
  );
});

describe('a start that is broken off', () => {
  test('before it began touches nothing', async () => {
    const signal = AbortSignal.abort();
    const onFailure = (error: unknown) => void failures.push(error);
    expect(await startNode(config(), { log, onFailure, signal })).toBeUndefined();
    expect(existsSync(join(folder, 'data'))).toBe(false);
  });

  test(
    'while the log is replayed leaves it as it is',
    async () => {
      const first = await start();
      const client = await RawClient.open(first.address.port);
      await client.post('/api/v1/push', PUSH);
      await client.response();
      await stop(first);
      const breaking = new AbortController();
      const { signal } = breaking;
      // Before the directory is opened it is looked at twice, then at every entry.
      let looks = 0;
      signal.throwIfAborted = () => {
        looks += 1;
        if (looks === 3) breaking.abort();
        if (signal.aborted) throw signal.reason as Error;
      };
      const onFailure = (error: unknown) => void failures.push(error);
      expect(await startNode(config(), { log, onFailure, signal })).toBeUndefined();
      expect(looks).toBe(3);
      const again = await RawClient.open((await start()).address.port);
      await again.get('/api/v1/pop/queue/q');
      expect((await again.response()).json).toMatchObject({ messages: [{ data: { n: 1 } }] });
    },
    TEST_MS_MAX,
  );

  test(
    'lets go of its directory and ports, whenever that is',
    async () => {
      const own = `127.0.0.1:${await reservePort()}`;
      const founder = {
        QUEEN_RAFT_REPLICATOR: 'raft',
        QUEEN_RAFT_PEERS: `1=${own}/127.0.0.1:${await reservePort()},${await absentPeer(2)}`,
        QUEEN_RAFT_LISTEN: own,
      };
      const onFailure = (error: unknown) => void failures.push(error);
      for (const turns of [1, 3, 10, 30, 100, 300]) {
        const breaking = new AbortController();
        const { signal } = breaking;
        const start = startNode(config(founder), { log, onFailure, signal });
        for (let turn = 0; turn < turns; turn += 1) {
          await new Promise((resolve) => {
            setImmediate(resolve);
          });
        }
        breaking.abort();
        expect(await start).toBeUndefined();
      }
      // Whatever one of them kept would keep this one from starting.
      await start();
    },
    TEST_MS_MAX,
  );
});

describe('while a node starts', () => {
  const app = createLoadingApp(
    { log, counters: new EdgeCounters(), crash: () => {} },
    testEdge().edge.accessControl,
  );

  test('it is alive, but not ready', async () => {
    const health = await app.request('/health');
    expect(health.status).toBe(503);
    expect(await health.json()).toMatchObject({ status: 'settling', engine: 'raft' });
    expect((await app.request('/health/live')).status).toBe(200);
  });

  test('everything else is asked to come back', async () => {
    const response = await app.request('/api/v1/push', { method: 'POST', body: PUSH });
    expect(response.status).toBe(503);
    expect(response.headers.get('retry-after')).toBe('1');
    expect(response.headers.get('connection')).toBe('close');
    expect(await response.json()).toMatchObject({ code: 'no_leader' });
  });
});

describe('while a member waits for its cluster', () => {
  function waiting(view: Partial<NodeView>) {
    const { edge, admin, broker } = engineEdge();
    admin.view = () => ({ ...loneNodeView(), ...view });
    broker.statusFields = { leaderId: admin.view().leaderId };
    return createWaitingApp(edge, createRegistry(edge));
  }

  test.each([
    ['no_leader', { leaderId: 0, role: 'candidate', quorumAgeMs: null }],
    ['identity_refused', { isIdentityRefused: true }],
    ['starting', {}],
  ] as const)('it says %s', async (reason, view) => {
    const app = waiting(view);
    const health = await app.request('/health');
    expect(health.status).toBe(503);
    expect(await health.json()).toMatchObject({ status: 'settling', reason });
    expect((await app.request('/health/live')).status).toBe(200);
  });

  test('one that has lost its data does not claim to be starting', async () => {
    const app = waiting({ isIdentityRefused: true });
    const response = await app.request('/api/v1/push', { method: 'POST', body: PUSH });
    expect(await response.json()).toMatchObject({
      code: 'no_leader',
      error: expect.stringContaining('`queen-ts cluster replace 1`'),
    });
  });

  test.each([
    '/api/v1/raft/status',
    '/api/v1/raft/members',
    '/api/v1/raft/liveness',
    '/api/v1/system/raft/membership',
    '/metrics',
    '/metrics/prometheus',
  ])('it shows %s', async (path) => {
    expect((await waiting({}).request(path)).status).toBe(200);
  });

  test('everything else is asked to come back', async () => {
    const response = await waiting({}).request('/api/v1/push', { method: 'POST', body: PUSH });
    expect(response.status).toBe(503);
    expect(await response.json()).toMatchObject({ code: 'no_leader' });
  });
});
