// Every owner takes the options of a queue from its own copy of the log.

import { expect, test } from 'vitest';
import { Cluster, placeAt } from '../testing/ephemeral-cluster.ts';

/** Declares a queue of one message through a follower, while the other follower gets no entries. */
async function declaredBesideLaggard() {
  const cluster = await Cluster.start();
  const { members } = cluster;
  const [asked, laggard] = members.followers;
  const receive = laggard.local.receive.bind(laggard.local);
  laggard.local.receive = (message) => (message.kind === 'append' ? undefined : receive(message));
  const command = { kind: 'declareEphemeral', queue: 'q', options: '{"maxLength":1}' };
  await members.finish(asked.broker.submit(command, { deadlineUs: Infinity }), 10_000);
  const state = { isCaughtUp: false };
  void asked.ephemeral.queues.peers.catchUpOwners().then(() => (state.isCaughtUp = true));
  await members.time.pass(100_000);
  expect(state.isCaughtUp).toBe(false);
  return { cluster, asked, laggard, state, resume: () => (laggard.local.receive = receive) };
}

test('a declaration waits until an owner that is behind enforces it', async () => {
  const { cluster, asked, laggard, state, resume } = await declaredBesideLaggard();
  resume();
  await cluster.members.time.pass(300_000);
  expect(state.isCaughtUp).toBe(true);
  const push = () =>
    cluster.members.finish(cluster.push(asked, placeAt(laggard).partition, 'x'), 10_000);
  await push();
  await expect(push()).rejects.toMatchObject({ code: 'queue_full' });
});

test('it does not wait long for one that stays behind', async () => {
  const { cluster, state } = await declaredBesideLaggard();
  await cluster.members.time.pass(450_000);
  expect(state.isCaughtUp).toBe(true);
});
