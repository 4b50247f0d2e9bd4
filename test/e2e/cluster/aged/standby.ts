// The standby of an aged cluster. It follows from the upgrade on, takes over in the end, and must then hold everything.

import { reservePort } from '@queen-ts/base/testing';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '../../../support/eventually.ts';
import { expectJson } from '../../../support/http-client.ts';
import { executable } from '../backup/operator.ts';
import type { WorkloadKind } from '../chaos/workloads.ts';
import { MemberProcess } from '../harness/member-process.ts';
import type { NamedVerdict } from '../workloads/workload.ts';

export const LINK_TOKEN = 'the-link-token-of-an-aged-cluster';

const DEADLINE_MS = 300_000;

/** Its workload fences the cluster when it is judged, so no later one may write. The caller disposes of the node. */
export async function planStandby(
  urls: readonly string[],
): Promise<{ node: MemberProcess; seed: () => Promise<void>; workload: WorkloadKind }> {
  const kafkaAddress = `127.0.0.1:${await reservePort()}`;
  const environment = {
    QUEEN_LINK_STANDBY: 'true',
    QUEEN_LINK_SOURCE: urls.join(),
    QUEEN_LINK_SOURCE_TOKEN: LINK_TOKEN,
    QUEEN_KAFKA_EMBEDDED: 'true',
    QUEEN_KAFKA_ADDR: kafkaAddress,
  };
  const node = new MemberProcess({ id: 1, httpPort: await reservePort(), environment });
  const requireFollowing = async (): Promise<boolean> => {
    const { follower } = expectJson(await node.client.request('GET', '/api/v1/system/link'), 200);
    if (follower.state !== 'following') throw new Error(`the standby: ${JSON.stringify(follower)}`);
    return true;
  };
  const seed = async (): Promise<void> => {
    await node.spawn();
    await eventually('the standby', requireFollowing, DEADLINE_MS);
  };
  const switchOver = async (): Promise<boolean> => {
    await pause(1000);
    const { code, stderr } = await executable(
      'standby',
      'switch',
      '--yes',
      '--url',
      urls.join(),
      '--to',
      node.url,
    );
    if (code !== 0) throw new Error(`${stderr}\n${node.log.slice(-2000)}`);
    return true;
  };
  const make: WorkloadKind['make'] = (_, { earlier }) => ({
    reads: [],
    prepare: async () => {},
    run: async () => {},
    settle: async () => {
      await eventually('the standby', requireFollowing);
    },
    judge: async () => {
      await eventually('the switch', switchOver, DEADLINE_MS);
      const verdicts: NamedVerdict[] = [];
      for (const workload of earlier) {
        const verdict = await workload.judgeRestore?.(node.url, kafkaAddress);
        if (verdict)
          verdicts.push({ ...verdict, checker: verdict.checker.replace('restored', 'standby') });
      }
      return verdicts;
    },
  });
  return { node, seed, workload: { name: 'standby', make } };
}
