// States, counts and reports say what has happened.

import { expect, test } from 'vitest';
import {
  button,
  card,
  confirm,
  expectText,
  goTo,
  holdRequests,
  link,
  openDialog,
  rowsOf,
} from '../browser.ts';
import { at, inTenant, pushItems, times } from '../scene.ts';
import type { Scene } from '../scene.ts';

/** Declares the tests. */
export function truthCases(scene: () => Scene): void {
  test('finds the stuck one of many groups, and forgets a skip after a seek back', async () => {
    const { queen, open } = inTenant(scene(), 'many-groups');
    const take = (group: string) => queen.queue('q').group(group).commitOnDelivery().pop();
    await queen.queue('q').partition('p').push({ data: 0 });
    await Promise.all(times(9, (i) => take(`a${i}`)));
    await queen.queue('q').group('z').pop();
    const page = await open(at('queues', 'q', 'partitions', 'p'));
    await expectText(card(page, 'Delivery'), 'Leased to a worker');
    await confirm(await openDialog(page, 'Skip'), 'Skip', 'Skipped offset 0.');
    await expectText(rowsOf(page, 'Messages'), '0 Skipped');
    await queen.admin.seekConsumerGroup('z', 'q', { timestamp: new Date(0) });
    await take('z');
    await expectText(rowsOf(page, 'Messages'), '0 Passed');
  });

  test('shows that a job waits for its next attempt', async () => {
    const { queen, open } = inTenant(scene(), 'next-attempt');
    await queen
      .queue('pages')
      .config({ backoffMs: [3_600_000] })
      .create();
    await queen.queue('pages').submit(1);
    await queen.ack(await queen.queue('pages').pop(), 'failed');
    await expectText(rowsOf(await open(at('jobs')), 'Jobs'), 'Waits for attempt 2');
  });

  test('reports a dropped timer, a run by hand, and toasts in front of a drawer', async () => {
    const { queen, open } = inTenant(scene(), 'reports');
    const timer = queen.timer('q').key('k');
    await timer.delay('1h').payload(1).schedule();
    const { txn, partition } = (await queen.timer('q').list()).rows[0]!;
    await queen.queue('q').send(1, { partition, transactionId: txn });
    const page = await open(`${at('timers', 'q')}?key=k`);
    // Its error arrives while another dialog is open.
    const release = await holdRequests(page, /timers\/fire/);
    const fire = await openDialog(page, 'Fire now');
    await button(fire, 'Push message').click();
    await page.keyboard.press('Escape');
    await goTo(page, at('schedules'));
    const dialog = await openDialog(page, 'New schedule');
    release();
    const log = page.getByRole('log');
    await expectText(log, 'Fire timer now: Nothing was pushed');

    const typed = { Name: ' odd ', Queue: 'q', When: '0 9 1 * MON' };
    for (const [label, text] of Object.entries(typed))
      await dialog.getByLabel(label, { exact: true }).fill(text);
    await confirm(dialog, 'Create', 'Created the schedule odd.');
    await link(page, 'odd').click();
    await confirm(await openDialog(page, 'Run now'), 'Push message', 'its message is in odd of q');
    // Of the elements in the top layer, only the newest is in front of the drawer.
    expect(await log.evaluate((it) => it.matches(':popover-open'))).toBe(true);
    await expectText(page.locator('dialog.drawer'), /Last run \d{4}-\S+ \S+ by hand/);
    await expectText(rowsOf(page, 'Schedules'), /ago|now/);
  });

  test('opens and changes a partition and a timer that are named ..', async () => {
    const { queen, open } = inTenant(scene(), 'dots');
    await queen.queue('q').partition('-').push({ data: 0 });
    await queen.queue('q').group('g').commitOnDelivery().pop();
    await pushItems(scene(), { role: 'admin', tenant: 'dots' }, [
      { queue: 'q', partition: '..', payload: 'dots' },
    ]);
    await queen.timer('q').key('..').delay('1h').payload('later').schedule();
    const page = await open(at('queues', 'q', 'partitions', '..'));
    await expectText(rowsOf(page, 'Messages'), /0 Next .*"dots"/);
    await confirm(await openDialog(page, 'Skip'), 'Skip', 'Skipped offset 0.');
    await goTo(page, `${at('timers', 'q')}?key=..`);
    await expectText(page.locator('dialog.drawer'), '"later"');
    await queen.admin.erasePartition('q', '..');
    expect(await queen.admin.listPartitions('q')).toMatchObject({ partitions: [{ name: '-' }] });
  });

  test('applies no date without a time, and offers no purge meanwhile', async () => {
    const { queen, open } = inTenant(scene(), 'dates');
    await queen.queue('q').push({ data: 1 });
    await queen.ack(await queen.queue('q').pop(), 'dlq');
    const page = await open(at('dead-letters', 'q'));
    await page.getByLabel('Until').pressSequentially('01022020');
    await expectText(page.getByRole('alert'), 'Not applied');
    expect(await button(page, 'Purge matching').isDisabled()).toBe(true);
  });

  test("lists a pool's paused keys, and names a group's pause and an unused key", async () => {
    const { queen, open } = inTenant(scene(), 'paused-keys');
    await queen.admin.setPool('pool', { key: '{key}', groups: [{ queue: 'q', group: 'g' }] });
    await queen.queue('q').push(times(51, (data) => ({ data, partition: `busy-${data}` })));
    await queen.queue('q').group('g').pop();
    for (const key of ['a', 'b']) await queen.admin.pausePoolKey('pool', key);
    await queen.admin.pauseGroup('q', 'g');
    const page = await open(at('pools', 'pool'));
    await expectText(rowsOf(page, 'Keys'), 'Group paused g on q');
    await link(page, 'Paused').click();
    await expectText(rowsOf(page, 'Keys'), /^a 0 .*Paused.* b 0 .*Paused/);
    await page.getByLabel('Exact key').fill('bussy-1');
    await expectText(card(page, 'Keys'), 'Nothing uses this key');
    expect(await rowsOf(page, 'Keys').count()).toBe(0);
    const first = await queen.admin.listPoolKeys('pool', { paused: true, limit: 1 });
    const second = await queen.admin.listPoolKeys('pool', { paused: true, after: first.next });
    expect([first.keys, second.keys]).toMatchObject([[{ key: 'a' }], [{ key: 'b' }]]);
  });
}
