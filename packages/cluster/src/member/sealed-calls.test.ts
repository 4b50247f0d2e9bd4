// What the members of a cluster send each other about a job in an encrypted queue.

import { ackCommand, jobsCommand } from '@queen-ts/engine/testing';
import { BrokerError, SEALING } from '@queen-ts/protocol';
import { expect, test, vi } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';

const inverted = (bytes: Uint8Array) => Uint8Array.from(bytes, (it) => ~it);

/** A follower whose client holds the job `a`. */
async function start(sealing) {
  const open = vi.fn((sealed: Uint8Array) => inverted(sealed.subarray(1)));
  const seal = (plain: Uint8Array) => Uint8Array.of(1, ...inverted(plain));
  const cluster = await TestMembers.start({}, {}, () => ({ opener: { open }, seal }));
  const [follower] = cluster.followers;
  const submit = (command) =>
    cluster.finish(
      follower.broker.submit(command, { deadlineUs: cluster.time.monotonicUs() + 9e6 }),
    );
  const jobs = jobsCommand([{ id: 'a', payload: 'x'.repeat(64) }], [1, 2, 3, 0]);
  await submit({ ...jobs, items: [{ ...jobs.items[0], sealing }] });
  const { leaseId, claims } = await cluster.finish(cluster.pop(follower));
  const item = { partition: claims[0].partitionNumber, id: 'queen-job:a', lease: leaseId };
  const ack = (more) => ackCommand([{ ...item, ...more }], { hashKey: follower.broker.hashKey });
  const result = '"secret"';
  const completion = { ...ack({}), reports: [{ result }] };
  const commands = {
    ack: completion,
    failure: ack({ status: 'failed', error: 'secret' }),
    transaction: { kind: 'transaction', transactionId: [4, 3, 2, 1], acks: [completion] },
    progress: { kind: 'changeJob', id: 'a', action: 'progress', leaseId, progress: result },
  };
  return { follower, submit, commands, open };
}

test.each(['ack', 'failure', 'transaction', 'progress'])(
  'the %s does not show its data',
  async (name) => {
    const { follower, submit, commands } = await start(SEALING.SEALED);
    const request = follower.transport.request.bind(follower.transport);
    const traffic: Buffer[] = [];
    vi.spyOn(follower.transport, 'request').mockImplementation(async (to, call, options) => {
      traffic.push(Buffer.from(call.bytes));
      const response = await request(to, call, options);
      traffic.push(Buffer.from(response));
      return response;
    });
    expect((await submit(commands[name])).kind).not.toBe('refused');
    expect(traffic.length).toBeGreaterThanOrEqual(2);
    expect(Buffer.concat(traffic).includes('secret')).toBe(false);
  },
);

test.each([
  [SEALING.SEALED, 'encryption_key_mismatch'],
  [SEALING.WAIVED, 'ack'],
])('a leader with another key refuses only encrypted jobs: %d', async (sealing, expected) => {
  const { submit, commands, open } = await start(sealing);
  open.mockImplementation(() => {
    throw new BrokerError('encryption_key_mismatch', 'another key');
  });
  const { kind, code } = await submit(commands.ack).catch((error) => error);
  expect(code ?? kind).toBe(expected);
});
