// Limits, pauses, repair and purge.

import { expect, test } from 'vitest';
import { button, card, confirm, expectText, openDialog, rowsOf, stat } from '../browser.ts';
import { at, hostile, times } from '../scene.ts';
import type { Scene } from '../scene.ts';

/** Declares the tests. */
export function flowControlCases(scene: () => Scene): void {
  /** A queue with three messages, of which the first has failed and waits for an hour. */
  async function blocked(label: string) {
    const { queen } = scene();
    const [queue, group] = [hostile(label), hostile('g')];
    await queen
      .queue(queue)
      .config({ backoffMs: [3_600_000] })
      .create();
    await queen.queue(queue).push(times(3, (data) => ({ data })));
    const [first] = await queen.queue(queue).group(group).batch(1).pop();
    await queen.ack(first!, 'failed');
    return { admin: queen.admin, queue, group };
  }

  test('pauses a group, says who did, and resumes it', async () => {
    const { admin, queue, group } = await blocked('paused');
    const page = await scene().open(at('groups', group, 'queues', queue));
    const dialog = await openDialog(page, 'Pause');
    await dialog.getByLabel('Reason').fill(hostile('why'));
    await confirm(dialog, 'Pause', 'Paused');
    await expectText(page.getByRole('main'), /The group is paused.*Paused by .*console.* at \d/);
    await expectText(page.getByRole('main'), hostile('why'));
    await expectText(stat(page, 'State'), 'Paused');
    const phone = { viewport: { width: 390, height: 800 } };
    for (const address of [at('queues', queue), `#/groups?search=${encodeURIComponent(queue)}`]) {
      await expectText(rowsOf(await scene().open(address, phone), 'Consumer groups'), 'Paused');
    }
    await confirm(await openDialog(page, 'Resume'), 'Resume', 'Resumed');
    expect((await admin.getLimits(queue, group)).pause).toBeNull();
  });

  test('retries a group, then pauses, resumes and erases one partition', async () => {
    const { admin, queue, group } = await blocked('entity');
    const groupPage = await scene().open(at('groups', group, 'queues', queue));
    await confirm(await openDialog(groupPage, 'Retry all'), 'Retry', 'Ended 1 backoff');
    const page = await scene().open(at('queues', queue, 'partitions', 'Default'));
    await confirm(await openDialog(page, 'Pause'), 'Pause', 'Paused Default');
    await expectText(page.getByRole('main'), 'The partition was paused');
    await confirm(await openDialog(page, 'Resume'), 'Resume', 'Resumed Default');
    const dialog = await openDialog(page, 'Erase');
    await expectText(dialog, 'with 3 messages');
    await dialog.getByLabel('Type its name to confirm').fill('Default');
    await confirm(dialog, 'Erase', 'Erased Default');
    expect((await admin.findEntity('Default', { queue })).queues).toEqual([]);
  });

  test('refuses a bad limit with its cause, and saves a good one', async () => {
    const { queue, group } = await blocked('limited');
    const page = await scene().open(at('groups', group, 'queues', queue));
    const dialog = await openDialog(page, 'Change limits');
    await dialog.getByRole('spinbutton', { name: 'Deliveries' }).fill('0');
    const period = dialog.getByLabel('In seconds').first();
    expect(await period.inputValue()).toBe('');
    await period.fill('60');
    await button(dialog, 'Save').click();
    await expectText(dialog, 'rate.count');
    await dialog.getByRole('spinbutton', { name: 'Deliveries' }).fill('100');
    await dialog.getByLabel('Messages in flight').fill('20');
    await confirm(dialog, 'Save', 'Saved');
    await expectText(card(page, 'Limits'), /100 in 60 s, at most 100 at once.*0 of at most 20/);
  });

  test('repairs the head, and not a message that has become the head since', async () => {
    const { admin, queue, group } = await blocked('repaired');
    const page = await scene().open(at('queues', queue, 'partitions', 'Default'));
    await confirm(await openDialog(page, 'Retry now'), 'Retry now', 'Retrying offset 0');
    await confirm(await openDialog(page, 'Dead-letter'), 'Dead-letter', 'Dead-lettered offset 0');
    await expectText(card(page, 'Delivery'), 'The message at offset 1');
    const dialog = await openDialog(page, 'Skip');
    await admin.repair(queue, group, 'Default', { action: 'skip' });
    await button(dialog, 'Skip').click();
    await expectText(dialog, 'the head is at offset 2, not 1');
  });

  test('pauses a queue, and purges it after its name is typed', async () => {
    const { admin, queue } = await blocked('purged');
    const page = await scene().open(at('queues', queue));
    await confirm(await openDialog(page, 'Pause'), 'Pause', 'Paused');
    await expectText(page.getByRole('main'), 'The queue is paused');
    const list = await scene().open(`#/queues?search=${encodeURIComponent(queue)}`);
    await expectText(rowsOf(list, 'Queues'), 'Paused');
    const dialog = await openDialog(page, 'Purge');
    await expectText(dialog, 'This removes 3 messages');
    expect(await button(dialog, 'Purge').isDisabled()).toBe(true);
    await dialog.getByLabel('Type its name to confirm').fill(queue);
    await confirm(dialog, 'Purge', 'Removed 3 messages');
    await admin.resumeQueue(queue);
  });
}
