// Mutual TLS between members over real sockets: who is refused, reloads, and the change of mode.

import { TestAuthority } from '@queen-ts/base/testing';
import { toNodeId } from '@queen-ts/raft';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { connect } from 'node:tls';
import type { ConnectionOptions } from 'node:tls';
import { afterEach, describe, expect, it } from 'vitest';
import { refusalFrame } from '../handshake/handshake.ts';
import type { PeerTls, PeerTlsMode } from '../tls/peer-tls.ts';
import { eventually, TcpNode } from '../testing/tcp-nodes.ts';
import type { TcpNodeOptions } from '../testing/tcp-nodes.ts';
import { TcpProxy } from '../testing/tcp-proxy.ts';
import type { TlsCredentials } from '../tls/tls-terminator.ts';

const authority = new TestAuthority();
const other = new TestAuthority('other-ca');
const MEMBER = { ...authority.issue(), ca: authority.cert };
const FOREIGN = { ...other.issue(), ca: authority.cert };
/** Longer than any test, so that a slow machine ends no handshake, connection or request. */
const NEVER_US = 600_000_000;
const LIMITS = {
  redialUsMin: 5_000,
  redialUsMax: 50_000,
  handshakeUs: NEVER_US,
  controlSilentPingsMax: Infinity,
  bulkSilentPingsMax: Infinity,
};

const closers: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

function tlsOf(mode: PeerTlsMode | 'off', current: TlsCredentials = MEMBER): PeerTls | undefined {
  return mode === 'off' ? undefined : { mode, credentials: { current } };
}

async function start(options: TcpNodeOptions): Promise<TcpNode> {
  const node = await TcpNode.start({ ...options, limits: { ...LIMITS, ...options.limits } });
  closers.push(() => node.transport.stop());
  return node;
}

/** Node 1 dials node 2. */
async function pair(dialer: PeerTls | undefined, acceptor: PeerTls | undefined) {
  const two = await start({ id: 2, tls: acceptor });
  const one = await start({ id: 1, tls: dialer, peers: [two.peerAddress] });
  return { one, two };
}

function echo(from: TcpNode, to: number, bytes: Uint8Array): Promise<Uint8Array> {
  const deadlineUs = from.time.monotonicUs() + NEVER_US;
  return from.transport.request(toNodeId(to), { kind: 1, bytes }, { deadlineUs });
}

function isLinked(node: TcpNode, to: number): boolean {
  return node.transport.peers().some(({ id, bulk }) => id === to && bulk.state === 'open');
}

function logs(node: TcpNode, text: string | RegExp): Promise<void> {
  return eventually(() => expect(node.events.map((it) => it.message).join('\n')).toMatch(text));
}

/** Connects without a certificate and returns all that the node sends. */
async function knock(node: TcpNode, options: ConnectionOptions = {}) {
  const socket = connect({
    host: '127.0.0.1',
    port: node.transport.port,
    ca: MEMBER.ca,
    ...options,
  });
  const session = once(socket, 'session').then(([ticket]) => ticket as Buffer);
  return { received: Buffer.concat(await socket.toArray()), session };
}

describe('a node with TLS', () => {
  it('refuses a certificate of another authority, and both nodes say why', async () => {
    const { one, two } = await pair(tlsOf('require', FOREIGN), tlsOf('require'));
    await logs(two, /peer at 127.0.0.1 refused \(\w+\): .* valid client certificate .*_TLS_CA/);
    await logs(one, 'needs a valid client certificate');
    expect(two.transport.peers()).toEqual([]);
  });

  it('refuses a peer without a certificate, also when it resumes its session', async () => {
    const node = await start({ id: 1, tls: tlsOf('accept') });
    const first = await knock(node);
    const second = await knock(node, { session: await first.session });
    for (const { received } of [first, second]) {
      expect(received).toEqual(Buffer.from(refusalFrame('certificate')));
    }
    await logs(node, 'refused (no certificate)');
  });

  it('does not talk to an acceptor with a certificate of another authority', async () => {
    const { one, two } = await pair(tlsOf('dial'), tlsOf('accept', FOREIGN));
    await logs(one, /its certificate is not trusted \(\w+\)/);
    expect(two.transport.peers()).toEqual([]);
  });

  it('checks the host of the address, or the configured name in its place', async () => {
    const named = tlsOf('require', { ...MEMBER, ...authority.issue({ names: 'DNS:members' }) })!;
    await logs((await pair(named, named)).one, 'its certificate is not issued for 127.0.0.1');
    const byName = { ...named, serverName: 'members' };
    await logs((await pair(byName, tlsOf('require'))).one, 'not issued for members');
    const { one } = await pair(byName, byName);
    await eventually(() => expect(isLinked(one, 2)).toBe(true));
  });

  it('still checks the token', async () => {
    const two = await start({ id: 2, tls: tlsOf('require'), token: 'another' });
    const one = await start({ id: 1, tls: tlsOf('require'), peers: [two.peerAddress] });
    await logs(one, 'wrong token');
  });

  it('refuses plaintext once it requires TLS, and both nodes say why', async () => {
    const { one, two } = await pair(undefined, tlsOf('require'));
    await logs(two, 'refused: TLS is required');
    await logs(one, 'TLS is required');
    expect(two.transport.peers()).toEqual([]);
  });

  it('does not fall back to plaintext for a peer without TLS', async () => {
    const { one, two } = await pair(tlsOf('dial'), undefined);
    await logs(one, 'the peer needs QUEEN_RAFT_TLS_MODE=accept');
    expect(two.transport.peers()).toEqual([]);
  });

  it('takes a hello of 0x116 bytes, which starts with the first byte of TLS, for plaintext', async () => {
    const two = await start({ id: 2, tls: tlsOf('accept') });
    // The fixed fields take 88 bytes and the size of the address 2. It is not valid, so never dialed.
    const advertise = 'x'.repeat(0x116 - 90);
    const one = await start({ id: 1, advertise, peers: [two.peerAddress] });
    await eventually(() => expect(isLinked(one, 2)).toBe(true));
  });

  it.each([[[]], [[0x16]], [[0x16, 0x03, 0x01]]])(
    'cuts off a peer that stalls at %j',
    async (bytes) => {
      const limits = { handshakeUs: 20_000, handshakesMax: 1 };
      const node = await start({ id: 1, tls: tlsOf('require'), limits });
      const socket = connectTcp(node.transport.port, '127.0.0.1').on('error', () => {});
      socket.resume().write(Uint8Array.from(bytes));
      await new Promise((resolve) => socket.once('close', resolve));
      expect(node.transport.stats().refusedTotal.overloaded).toBe(0);
    },
  );

  it('uses replaced credentials for new connections, in both directions', async () => {
    const credentials = { current: FOREIGN };
    const { one, two } = await pair({ mode: 'require', credentials }, tlsOf('require'));
    two.transport.setPeers([one.peerAddress]);
    await logs(one, 'needs a valid client certificate');
    await logs(two, 'its certificate is not trusted');
    credentials.current = MEMBER;
    await eventually(() => expect([isLinked(one, 2), isLinked(two, 1)]).toEqual([true, true]));
  });
});

it('turns TLS on and off node by node while the other two exchange requests @slow', async () => {
  const ids = [1, 2, 3];
  // The proxies give each node an address that outlives its restarts.
  const proxies = await Promise.all(ids.map(() => TcpProxy.start()));
  closers.push(...proxies.map((proxy) => () => proxy.close()));
  const peers = ids.map((id) => ({ id: toNodeId(id), address: proxies[id - 1]!.address }));
  const nodes = new Map<number, TcpNode>();
  let starts = 0;
  const launch = async (id: number, mode: PeerTlsMode | 'off'): Promise<void> => {
    const node = await start({ id, peers, tls: tlsOf(mode), seed: (starts += 1) });
    proxies[id - 1]!.targetPort = node.transport.port;
    nodes.set(id, node);
  };
  const allLinked = (): Promise<void> =>
    eventually(() => {
      for (const [from, node] of nodes) {
        for (const to of ids) expect(to === from || isLinked(node, to)).toBe(true);
      }
    });
  const bytes = Buffer.alloc(100_000, 'load');
  for (const id of ids) await launch(id, 'off');
  await allLinked();
  for (const mode of ['accept', 'dial', 'require', 'dial', 'accept', 'off'] as const) {
    for (const id of ids) {
      const [a, b] = ids.filter((it) => it !== id) as [number, number];
      const step = { isDone: false };
      const load = async (from: number, to: number): Promise<void> => {
        do expect(bytes.equals(await echo(nodes.get(from)!, to, bytes))).toBe(true);
        while (!step.isDone);
      };
      const restart = async (): Promise<void> => {
        await nodes.get(id)!.transport.stop();
        await eventually(() => {
          for (const it of [a, b]) expect(isLinked(nodes.get(it)!, id)).toBe(false);
        });
        await launch(id, mode);
        await allLinked();
      };
      await Promise.all([load(a, b), load(b, a), restart().finally(() => (step.isDone = true))]);
    }
    for (const { transport } of nodes.values()) {
      expect(transport.stats().refusedTotal).toMatchObject({ plaintext: 0, malformed: 0 });
    }
  }
});

it('an intermediate without its root is trusted by both sides, also after a reload @slow', async () => {
  const intermediate = new TestAuthority('intermediate', authority);
  const issue = () => ({ ...intermediate.issue(), ca: intermediate.cert });
  const credentials = { current: issue() };
  const tls = { mode: 'require', credentials } as const;
  const { one, two } = await pair(tls, tls);
  await eventually(() => expect(isLinked(one, 2)).toBe(true));
  credentials.current = issue();
  const three = await start({ id: 3, tls, peers: [two.peerAddress] });
  await eventually(() => expect(isLinked(three, 2)).toBe(true));
});
