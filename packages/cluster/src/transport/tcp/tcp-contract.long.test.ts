// TCP keeps the contract of a transport, with and without TLS, and behind a proxy.

import { TestAuthority } from '@queen-ts/base/testing';
import type { NodeId } from '@queen-ts/raft';
import { eventually, TcpNodes } from '../testing/tcp-nodes.ts';
import type { TcpNodeOptions } from '../testing/tcp-nodes.ts';
import {
  CONTRACT_INCOMING_REQUESTS_MAX,
  describeTransportContract,
} from '../testing/transport-contract.ts';
import type { TransportFixture } from '../testing/transport-contract.ts';

async function createFixture(
  nodeCount: number,
  options: Partial<TcpNodeOptions> = {},
): Promise<TransportFixture> {
  const all = await TcpNodes.start(nodeCount, {
    ...options,
    limits: { incomingRequestsMax: CONTRACT_INCOMING_REQUESTS_MAX },
  });
  const setCut = (isCut: boolean) => (a: NodeId, b: NodeId) => {
    for (const proxy of [all.proxy(a, b), all.proxy(b, a)]) {
      proxy.isCut = isCut;
      if (isCut) proxy.kill();
    }
  };
  return {
    nodes: all.nodes.map(({ id, front, handler }) => ({ id, transport: front, handler })),
    nowUs: () => all.nodes[0]!.time.monotonicUs(),
    eventually,
    cut: setCut(true),
    heal: setCut(false),
    close: () => all.close(),
  };
}

const authority = new TestAuthority();
const credentials = { current: { ...authority.issue(), ca: authority.cert } };

describeTransportContract('TCP', createFixture);
describeTransportContract('TLS', (count) =>
  createFixture(count, { tls: { mode: 'require', credentials } }),
);
describeTransportContract('A proxy of TCP', (count) => createFixture(count, { isProxied: true }));
