// When planning gives way to new connections, and that the schedulers learn of them.

import { once } from 'node:events';
import { connect } from 'node:net';
import { guardedScheduler } from '@queen-ts/cluster';
import { expect, test } from 'vitest';
import { HttpServer } from '../http/sockets/http-server.ts';
import { AcceptPriority, ACCEPTS_PER_CYCLE_MAX } from './accept-priority.ts';
import { SYSTEM_SCHEDULER } from './system.ts';

/** Returns a function that runs one turn of an event loop, and tells whether planning yielded in it. */
function eventLoop() {
  const deferred = [];
  const priority = new AcceptPriority((task) => deferred.push(task));
  return (hasConnection) => {
    if (hasConnection) priority.noteAccepted();
    for (const task of deferred.splice(0)) task();
    return priority.shouldYield();
  };
}

test('planning waits until a turn has accepted no connection', () => {
  const turns = [false, true, true, true, false, true, false];
  expect(turns.map(eventLoop())).toEqual(turns);
});

test('a flood of connections does not starve planning', () => {
  const turn = eventLoop();
  const yielded = Array.from({ length: 3 * ACCEPTS_PER_CYCLE_MAX }, () => turn(true));
  expect(yielded).toEqual(yielded.map((_, i) => (i + 1) % ACCEPTS_PER_CYCLE_MAX !== 0));
});

test.each([
  ['a process', SYSTEM_SCHEDULER],
  ['an embedded node', guardedScheduler(SYSTEM_SCHEDULER, () => {})],
])('the scheduler of %s yields to a connection on the HTTP port', async (_, scheduler) => {
  const server = new HttpServer(() => new Response(null), undefined, false);
  const { port } = await server.listen({ host: '127.0.0.1', port: 0 });
  const socket = connect(port, '127.0.0.1');
  const connected = once(socket, 'connect');
  while (server.connectionCount === 0) await new Promise((resolve) => scheduler.defer(resolve));
  expect(scheduler.shouldYield()).toBe(true);
  await connected;
  socket.destroy();
  await server.close(0);
});
