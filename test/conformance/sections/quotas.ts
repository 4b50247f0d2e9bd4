// §18 of the wire contract: quotas and tenant deletion, on tenants that no other client uses.

import { expect } from 'vitest';
import { expectJson } from '../../support/http-client.ts';
import { rule, uncheckedRule } from '../rule.ts';
import type { Section } from '../rule.ts';
import { expectError } from '../scene.ts';

const DEFAULT_TENANT = '00000000-0000-0000-0000-000000000001';

/** Quotas. */
export const QUOTAS: Section = {
  title: '18 quotas and tenant deletion',
  rules: [
    ...['/resources/quota', '/system/quota', '/system/quotas'].map((path) =>
      rule(`§18 POST ${path} sets a quota, which deleting the tenant removes`, async (scene) => {
        const tenant = scene.name('tenant');
        const set = await scene.post(path, { tenant, max_queues: 5 });
        expect(set).toMatchObject({ success: true, tenant, kind: 'durable', maxQueues: 5 });
        const shown = () => scene.get(`/resources/quota?tenant=${tenant}`);
        expect(await shown()).toMatchObject({ maxQueues: 5, usage: { queues: 0, bytes: 0 } });
        const { tenants } = await scene.get('/system/tenants');
        expect(tenants).toContainEqual(expect.objectContaining({ tenant }));
        const deleted = await scene.send('DELETE', `/resources/tenant?tenant=${tenant}`);
        expect(expectJson(deleted, 200)).toMatchObject({ success: true, tenant, done: true });
        expect(await shown()).not.toMatchObject({ maxQueues: 5 });
      }),
    ),
    rule('§18 the quotas of KV and streams are set on their own', async (scene) => {
      const tenant = scene.name('tenant');
      const kv = { kind: 'kv', maxRows: 1, maxTimers: 2 };
      const streams = { kind: 'streams', maxQueries: 3 };
      for (const quota of [kv, streams]) {
        expect(await scene.post('/resources/quota', { tenant, ...quota })).toMatchObject(quota);
      }
      expect(await scene.get(`/resources/quota?tenant=${tenant}`)).toMatchObject({ kv, streams });
      expectJson(await scene.send('DELETE', `/resources/tenant?tenant=${tenant}`), 200);
    }),
    rule('§18 the state budget shows how much of it is used', async (scene) => {
      const { usedBytes, maxBytes, holders } = await scene.get('/resources/state-budget');
      expect(usedBytes).toBeLessThan(maxBytes);
      expect(holders).toBeInstanceOf(Array);
    }),
    rule('§18 a quota of ephemeral queues is refused', async (scene) => {
      const body = { tenant: scene.name('tenant'), kind: 'ephemeral', maxQueues: 1 };
      expectError(await scene.send('POST', '/resources/quota', body), 400, 'not_supported');
    }),
    rule('§0.6 without authentication a caller belongs to the default tenant', async (scene) => {
      const me = expectJson(await scene.client.request('GET', '/auth/me'), 200);
      expect(me).toMatchObject({ authEnabled: false, tenant: DEFAULT_TENANT });
    }),
    uncheckedRule('§18 the default tenant cannot be deleted', 'too dangerous for a shared broker'),
  ],
};
