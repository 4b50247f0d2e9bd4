// Calls that delete or skip data refuse what would narrow them, unless they apply it.

import { expect, test } from 'vitest';
import { scene } from './on-test-broker.ts';

const CALLS: [named: string, call: (queen) => unknown][] = [
  ['seekConsumerGroup', (queen) => queen.queue('q').partition('a').delete()],
  ['seekConsumerGroup', (queen) => queen.queue('q').delete({ partition: 0 })],
  ['deleteConsumerGroupForQueue', (queen) => queen.queue('q').group('g').delete()],
  ['limit', (queen) => queen.queue('q').limit(1).delete()],
  ['where', (queen) => queen.queue('q').where('data = 1').delete()],
  ['where', (queen) => queen.queue('q').partition('a').where('data = 1').history()],
  ['where', (queen) => queen.queue('q').partition('a').where('data = 1').watch()],
  ['where', (queen) => queen.queue('q').where('data = 1').fetch('a')],
  ['where', (queen) => queen.queue('q').where('data = 1').changedSince()],
  ['timestamp', (queen) => queen.queue('q').subscriptionFrom(new Date(0)).delete()],
  ['namespace "staging"', (queen) => queen.queue('q').namespace('staging').delete()],
  ['task "t"', (queen) => queen.queue('q').task('t').delete()],
  ['dryRun', (queen) => queen.queue('q').delete({ dryRun: true })],
  ['argument', (queen) => queen.queue('q').delete('message-1')],
  ['argument', (queen) => queen.queue('q').delete([])],
  ['partition', (queen) => queen.queue('q').group('g').partition('a').setMode('pop')],
  ['deleteConsumerGroupForQueue', (queen) => queen.deleteConsumerGroup('g', 'q')],
  ['deleteConsumerGroupForQueue', (queen) => queen.deleteConsumerGroup('g', true, { queue: 'q' })],
  ['seekConsumerGroup', (queen) => queen.admin.deleteConsumerGroupForQueue('g', 'q', 1)],
  ['seekConsumerGroup', (queen) => queen.updateConsumerGroupTimestamp('g', new Date(0), 'q')],
  ['target', (queen) => queen.admin.seekConsumerGroup('g', 'q', { toEnd: true }, 'a')],
  ['dryRun', (queen) => queen.admin.purgeQueue('q', {}, 'a')],
  ['partition', (queen) => queen.admin.purgeQueue('q', { partition: 'a' })],
  ['offset', (queen) => queen.admin.repair('q', 'g', 'a', { action: 'skip' }, 3)],
  ['deadLetters.purge', (queen) => queen.admin.deleteMessage('1', 't', 'g')],
  ['deadLetters.replay', (queen) => queen.admin.retryMessage('1', 't', { onlyFailedGroup: true })],
  ['limit', (queen) => queen.deadLetters.purge({ queue: 'q' }, 10)],
  ['limit', (queen) => queen.deadLetters.redrive({ queue: 'q' }, 10)],
  ['all partitions', (queen) => queen.ephemeral.reset('e', { partition: 'a' })],
  ['all partitions', (queen) => queen.ephemeral.delete('e', 'a')],
  ['all partitions', (queen) => queen.streams.delete('s', 'a')],
  ['name', (queen) => queen.schedules.delete('s', { queue: 'q' })],
  ['member', (queen) => queen.cluster.remove(2, { dryRun: true })],
  ['expect', (queen) => queen.kv.delete('n', 'k', 7)],
  ['expect', (queen) => queen.transaction().kv.delete('n', 'k', 7)],
  ['not "b"', (queen) => queen.timer('q').key('k').partition('b').cancel()],
  ['key(key)', (queen) => queen.timer('q').key('k').cancel('other')],
  ['key(key)', (queen) => queen.transaction().timer('q').key('k').partition('b').cancel()],
];

test.each(CALLS)('the refusal names %s: %s', async (named, call) => {
  const world = await scene(1);
  await world.queen.timer('q').key('k').partition('a').delay('1h').payload(1).schedule();
  await expect(async () => call(world.queen)).rejects.toMatchObject({
    code: 'invalid_argument',
    message: expect.stringContaining(named),
  });
  expect(await world.queue().wait(false).pop()).toHaveLength(1);
  expect(await world.queen.timer('q').key('k').peek()).toMatchObject({ found: true });
});

test('the builder that created a queue or a timer removes it', async () => {
  const { queen } = await scene();
  const queue = queen.queue('mails').namespace('shop').task('send').config({ leaseTime: 5 });
  await queue.create();
  expect(await queue.delete({ force: true })).toMatchObject({ existed: true });
  expect(await queue.delete()).toMatchObject({ existed: false });
  const timer = queen.timer('q').key('k').partition('a').delay('1h').payload(1);
  await timer.schedule();
  expect(await timer.cancel()).toMatchObject({ status: 'cancelled' });
});

test('the builder that created a reading queue with a filter deletes it', async () => {
  const { queen } = await scene();
  const queue = queen.queue('r').config({ from: 'q' }).where('data = 1');
  await queue.create();
  expect(await queue.delete()).toMatchObject({ existed: true });
});
