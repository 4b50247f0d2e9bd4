// What a client sees of a feature that the cluster version does not allow yet.

import { CLUSTER_VERSION_MAX, CLUSTER_VERSION_MIN } from '@queen-ts/protocol';
import { postponeCapability } from '@queen-ts/protocol/testing';
import { expect, it } from 'vitest';
import { createTestFollower } from '../../testing/test-follower.ts';

it('refuses it with 503, and changes nothing, while members of the last release may run', async () => {
  using _ = postponeCapability('compactJobs', CLUSTER_VERSION_MAX);
  const env = { QUEEN_RAFT_MAX_CLUSTER_VERSION: CLUSTER_VERSION_MIN };
  await using held = await createTestFollower({ env });
  await using raised = await createTestFollower();
  const body = JSON.stringify({ queue: 'q', options: { keepFinishedJobs: 5 } });
  const configure = (broker) => broker.fetch('/api/v1/configure', { method: 'POST', body });

  const refusal = await configure(held);
  expect([refusal.status, await refusal.json()]).toMatchObject([
    503,
    {
      code: 'cluster_version',
      error: expect.stringContaining(`needs cluster version ${CLUSTER_VERSION_MAX}`),
    },
  ]);
  expect((await held.fetch('/api/v1/resources/queues/q')).status).toBe(404);
  expect((await configure(raised)).status).toBe(200);
});
