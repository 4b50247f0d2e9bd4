// A proxy and a server in one thread, joined by tunnels over a real MessageChannel.

import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { connect } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { MessageChannel } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { eventually } from '../../testing/eventually.ts';
import { Channel } from '../channel.ts';
import { CoreProxy } from './core-proxy.ts';
import { Tunnels } from './tunnel.ts';

/** How long a search may miss that its client has left. */
const SEARCH_PAUSE_MS = 500;

function tunnelsOn(port, accept?) {
  const channel = new Channel(port, { receive: (it) => tunnels.receive(it), defer: setImmediate });
  const tunnels = new Tunnels(channel, accept);
  return tunnels;
}

async function proxyTo(handler) {
  const { port1, port2 } = new MessageChannel();
  const core = createServer(handler);
  const accepted = [];
  tunnelsOn(port1, (tunnel) => accepted.push(tunnel) && core.emit('connection', tunnel));
  const proxy = new CoreProxy(tunnelsOn(port2));
  const front = createServer((incoming, outgoing) => proxy.pass({ incoming, outgoing }));
  await once(front.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    front.close().closeAllConnections();
    port1.close();
  });
  const { port } = front.address();
  const send = (options = {}) => request({ host: '127.0.0.1', port, agent: false, ...options });
  return { port, send, accepted };
}

test('streams bodies larger than the window both ways, and reuses the tunnel', async () => {
  const { send, accepted } = await proxyTo(async (incoming, outgoing) => {
    outgoing.writeHead(207, { 'X-Seen': `${incoming.method} ${incoming.url}` });
    outgoing.end(await buffer(incoming));
  });
  for (const size of [0, 1_000_000, 3]) {
    const body = Buffer.alloc(size, 'abcdefg');
    const [response] = await once(send({ method: 'PUT', path: '/a%2Fb?c' }).end(body), 'response');
    expect([response.statusCode, response.headers['x-seen']]).toEqual([207, 'PUT /a%2Fb?c']);
    expect((await buffer(response)).equals(body)).toBe(true);
  }
  expect(accepted).toHaveLength(1);
});

test('a client that leaves ends its long polls on the core thread, pipelined ones too', async () => {
  const responses = [];
  const { port } = await proxyTo((_incoming, outgoing) => responses.push(outgoing));
  const socket = connect(port, '127.0.0.1');
  socket.write('GET /api/v1/ephemeral/pop HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(2));
  await eventually(() => expect(responses).toHaveLength(2));
  socket.destroy();
  await eventually(() => expect(responses.map(({ closed }) => closed)).toEqual([true, true]));
});

test.for([
  'DELETE /api/v1/resources/queues/q/partitions/p',
  'GET /api/v1/find/entity?name=p',
  'GET /api/v1/find/messages?text=a',
  'GET /api/v1/jobs?limit=1000',
  'POST /api/v1/jobs/read',
])('a client that leaves ends its search or read on the core thread: %s', async (line) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const responses = [];
  const { port } = await proxyTo((_incoming, outgoing) => responses.push(outgoing));
  const socket = connect(port, '127.0.0.1');
  socket.write(`${line} HTTP/1.1\r\nHost: a\r\n\r\n`);
  await eventually(() => expect(responses).toHaveLength(1));
  socket.destroy();
  vi.advanceTimersByTime(SEARCH_PAUSE_MS);
  await eventually(() => expect(responses[0].closed).toBe(true));
});

test('passes on a request that announces trailers and has no body', async () => {
  const { port } = await proxyTo((_incoming, outgoing) => outgoing.end());
  const socket = connect(port, '127.0.0.1');
  socket.write('GET / HTTP/1.1\r\nHost: a\r\nTrailer: x\r\nConnection: close\r\n\r\n');
  expect(await text(socket)).toMatch(/^HTTP\/1.1 200 /);
});

test('a response that is cut short is cut short for the client', async () => {
  const { send, accepted } = await proxyTo((_incoming, outgoing) => outgoing.write('begun'));
  const [response] = await once(send().end(), 'response');
  accepted[0].destroy();
  await expect(text(response)).rejects.toThrow('aborted');
});

test('a writer waits until the other end reads', async () => {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  const far = Promise.withResolvers();
  tunnelsOn(port1, far.resolve);
  const near = tunnelsOn(port2).connect();
  for (let i = 0; i < 100; i += 1) near.write(Buffer.alloc(10_000));
  near.end();
  const reader = await far.promise;
  await eventually(() => expect(reader.readableLength).toBeGreaterThan(0));
  expect(reader.readableLength).toBeLessThan(200_000);
  expect(await buffer(reader)).toHaveLength(1_000_000);
});
