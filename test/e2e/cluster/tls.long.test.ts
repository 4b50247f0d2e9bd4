// A live cluster of the last release gets mutual TLS and a new encryption key, one member at a time,
// under load.

import { TestAuthority } from '@queen-ts/base/testing';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { metric } from '../../upgrade/metric.ts';
import { buildRelease } from '../../upgrade/build-release.ts';
import { CURRENT, LAST_RELEASE } from '../../upgrade/releases.ts';
import { Traffic } from '../../upgrade/rolling/traffic.ts';
import { Workload } from '../../upgrade/rolling/workload.ts';
import { MemberCluster } from './harness/member-cluster.ts';

const DEADLINE_MS = 600_000;
const OLD_KEY = 'ab'.repeat(32);
const NEW_KEY = 'cd'.repeat(32);
const PREPARED = { QUEEN_ENCRYPTION_KEY: OLD_KEY, QUEEN_ENCRYPTION_READ_KEYS: NEW_KEY };
const SWITCHED = { QUEEN_ENCRYPTION_KEY: NEW_KEY, QUEEN_ENCRYPTION_READ_KEYS: OLD_KEY };
const ROUNDS = [
  ['accept', PREPARED],
  ['dial', SWITCHED],
  ['require', SWITCHED],
] as const;

const authority = new TestAuthority();
const dir = mkdtempSync(join(tmpdir(), 'queen-tls-'));
let cluster: MemberCluster;
let traffic: Traffic;

beforeAll(async () => {
  const checkout = await buildRelease(LAST_RELEASE);
  const environment = { QUEEN_ENCRYPTION_KEY: OLD_KEY };
  cluster = await MemberCluster.found({ size: 3, checkout, environment });
  traffic = new Traffic(cluster);
}, DEADLINE_MS);

afterAll(async () => {
  await traffic?.stop();
  await cluster?.dispose();
  rmSync(dir, { recursive: true });
});

/** Issues a member a certificate, and returns the variables that name its files. */
function filesOf(id: number): Record<string, string> {
  const files = Object.entries({ ...authority.issue(), ca: authority.cert }).map(([name, text]) => {
    const path = join(dir, `${id}-${name}.pem`);
    writeFileSync(path, text);
    return [`QUEEN_RAFT_TLS_${name.toUpperCase()}`, path];
  });
  return Object.fromEntries(files) as Record<string, string>;
}

it(
  'turns TLS on and rotates the key without losing a message',
  { timeout: DEADLINE_MS },
  async () => {
    const { client } = cluster.member(1);
    await client.configure('vault', { encryptionEnabled: true });
    await client.push([{ queue: 'vault', payload: 'old' }]);
    const workload = new Workload(traffic);
    await workload.start(client);
    for (const [mode, keys] of ROUNDS) {
      for (const id of cluster.members) {
        expect(await traffic.atFullRate(() => cluster.terminate(id))).toBe(0);
        cluster.member(id).checkout = CURRENT;
        await cluster.member(id).start({ ...filesOf(id), ...keys, QUEEN_RAFT_TLS_MODE: mode });
        await cluster.healthy();
        await traffic.throughEveryMember();
      }
    }
    await workload.drain();

    await cluster.member(1).client.push([{ queue: 'vault', payload: 'new' }]);
    for (const id of cluster.members) {
      const member = cluster.member(id);
      await workload.verifyStored(member.client);
      const batch = await member.client.pop('vault', { consumerGroup: `g${id}`, autoAck: true });
      expect(batch?.messages.map(({ data }) => data)).toEqual(['old', 'new']);
      const expiry = 'queen_tls_certificate_expiry_timestamp_seconds{port="peer"}';
      expect(await metric(member, expiry)).toBeGreaterThan(Date.now() / 1000);
    }

    // A member that comes back without TLS is kept out, and both sides log why.
    await cluster.terminate(3);
    await cluster.member(3).spawn(SWITCHED);
    for (const id of [1, 3]) {
      await eventually('the refusal', () => cluster.member(id).log.includes('TLS is required'));
    }
  },
);
