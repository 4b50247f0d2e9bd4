// The check of a key in a cluster that cannot store keys yet.

import { expect, test } from 'vitest';
import { readConfig } from '../../config/config.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import { bearer, JWT_ENV } from '../../testing/tokens.ts';

test('a valid key does not pass the check at an earlier cluster version', async () => {
  const { app } = engineEdge({ jwt: readConfig(JWT_ENV).jwt });
  const response = await app.request('/api/v1/configure/check', {
    method: 'POST',
    headers: await bearer({ role: 'admin' }),
    body: JSON.stringify({ key: { name: 'k', key_hash: 'a'.repeat(64), grants: [] } }),
  });
  expect(await response.json()).toMatchObject({ code: 'cluster_version' });
});
