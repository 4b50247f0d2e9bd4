// A running handler while its lease cannot be renewed.

import { Queen } from '@queen-ts/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ManualTimers, refusal } from './fixture.ts';

/** Runs one handler under a lease of 3 s, against a broker whose renewals fail until `broker.renewed` is set. */
async function start(reason: string) {
  const timers = new ManualTimers();
  const broker = { renewed: undefined, probeCount: 0, renewalCount: 0 };
  const messages = [{ transactionId: 't', partitionId: 'p', leaseId: 'l' }];
  const fetch = (url: string, { signal }) => {
    if (url.endsWith('/health')) {
      broker.probeCount += 1;
      return Response.json({ status: 'settling', reason }, { status: 503 });
    }
    if (url.endsWith('/extend')) {
      broker.renewalCount += 1;
      const { renewed } = broker;
      return renewed === undefined ? refusal(503, 'no_leader') : Response.json({ renewed });
    }
    if (messages.length > 0) return Response.json({ messages: messages.splice(0) });
    return new Promise((_, reject) => signal.addEventListener('abort', reject));
  };
  const options = { fetch, timers, handleSignals: false, retryAttempts: 1 };
  const queen = new Queen({ url: 'http://broker.invalid', ...options });
  onTestFinished(() => queen.close({ timeoutMillis: 0 }).catch(() => {}));
  const started = Promise.withResolvers<AbortSignal>();
  const handler = (_, { signal }) => {
    started.resolve(signal);
    return new Promise((resolve) => signal.addEventListener('abort', resolve));
  };
  queen.queue('q').leaseSeconds(3).each().consume(handler).catch(started.reject);
  const signal = await started.promise;
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 50) {
      timers.advance(50);
      await new Promise(setImmediate);
    }
  };
  /** Lets the time pass in parts, each of which has a probe. */
  const passProbed = async (ms: number) => {
    for (let left = ms; left > 0 && !signal.aborted; left -= 2000) {
      const before = broker.probeCount;
      await pass(2000);
      await vi.waitUntil(() => signal.aborted || broker.probeCount > before, { timeout: 60_000 });
      await pass(50);
    }
  };
  return { broker, signal, pass, passProbed };
}

test.each([
  [1, false],
  [0, true],
])('it goes on without a leader, until a renewal of %i leases decides', async (renewed, isLost) => {
  const { broker, signal, pass, passProbed } = await start('no_leader');
  await passProbed(6000);
  expect(signal.aborted).toBe(false);
  broker.renewed = renewed;
  await pass(10_000);
  expect(signal.aborted).toBe(isLost);
});

test('it is aborted 30 s after its lease, since its node may only be cut off', async () => {
  const { signal, passProbed } = await start('no_leader');
  await passProbed(36_000);
  expect(signal.reason).toMatchObject({ code: 'lease_lost' });
});

test('it is aborted if the cluster may have a leader', async () => {
  const { signal, passProbed } = await start('leader_unreachable');
  await passProbed(4000);
  expect(signal.reason).toMatchObject({ code: 'lease_lost' });
});
