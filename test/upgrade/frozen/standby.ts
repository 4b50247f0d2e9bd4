// Starts a deployment as the standby of another one.

import type { LinkStatus } from '@queen-ts/client';
import { logStatus } from '../../e2e/cluster/harness/log-start.ts';
import { eventually } from '../../support/eventually.ts';
import { send } from './contents.ts';
import type { Deployment } from './deployment.ts';

const TOKEN = 'the-link-token-of-the-recordings';

/** The settings of a source. */
export const SOURCE_SETTINGS = { QUEEN_LINK_TOKEN: TOKEN };

/** The settings of a standby of `source`. */
export function standbySettings(source: Deployment): Record<string, string> {
  return {
    QUEEN_LINK_STANDBY: 'true',
    QUEEN_LINK_SOURCE: source.nodes.map(({ url }) => url).join(),
    QUEEN_LINK_SOURCE_TOKEN: TOKEN,
  };
}

/** Waits until every node of the standby has all that the source's first node has applied by now. */
export async function untilCopied(standby: Deployment, source: Deployment): Promise<void> {
  const { appliedIndex } = await logStatus(source.nodes[0]!);
  for (const { client } of standby.nodes) {
    await eventually('the standby to catch up', async () => {
      const link = (await send(client, { path: '/api/v1/system/link' })) as LinkStatus;
      if ((link.follower?.scanned ?? 0) >= appliedIndex) return true;
      throw new Error(JSON.stringify(link));
    });
  }
}
