// A peer whose name does not lead to it yet, as after the restart of a pod.

import { expect, it, onTestFinished } from 'vitest';
import { TcpNode } from '../testing/tcp-nodes.ts';

it.each([
  ['an old address', null, [{ address: '127.0.0.2', family: 4 }]],
  ['no address', Object.assign(new Error('unknown'), { code: 'ENOTFOUND' }), []],
])('dials a peer where it came from while its name has %s', async (_, error, addresses) => {
  const lookup = (_host, _options, done) => setImmediate(() => done(error, addresses));
  const moved = await TcpNode.start({ id: 2 });
  const peers = [{ id: moved.id, address: `pod.test:${moved.transport.port}` }];
  const other = await TcpNode.start({ id: 1, peers, lookup });
  onTestFinished(() => Promise.all([moved.front.stop(), other.front.stop()]));
  moved.front.setPeers([other.peerAddress]);
  await expect.poll(() => moved.front.peers()[0].inbound, { timeout: 20_000 }).toHaveLength(2);
});
