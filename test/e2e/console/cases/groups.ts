// The lag of consumer groups, their most stuck partitions, seeks and mode changes.

import { expect, test } from 'vitest';
import { card, confirm, expectText, link, openDialog, rowsOf, stat } from '../browser.ts';
import { at, hostile, times } from '../scene.ts';
import type { Scene } from '../scene.ts';

/** Declares the tests. */
export function groupCases(scene: () => Scene): void {
  test('shows lag and the most stuck partitions, seeks, and switches the mode', async () => {
    const { queen } = scene();
    const [queue, group, oldest] = [hostile('invoices'), hostile('ledger'), hostile('oldest')];
    const consumer = queen.queue(queue).group(group);
    await queen.queue(queue).partition('done').push({ data: 0 });
    await consumer.commitOnDelivery().pop();
    await queen
      .queue(queue)
      .partition(oldest)
      .push(times(2, (data) => ({ data })));
    await queen
      .queue(queue)
      .partition('newer')
      .push(times(5, (data) => ({ data })));

    const page = await scene().open(at('groups'));
    await page.getByLabel('Search groups and queues').fill('LEDGER');
    await expectText(rowsOf(page, 'Consumer groups'), /^ledger.* 7 \d+(ms|s|m)/);
    await link(page, group).click();
    await expectText(stat(page, 'Lag in messages'), '7 In 2 partitions');
    await expectText(stat(page, 'Lag in time'), /^\d+(ms|s|m)/);
    await expectText(rowsOf(page, 'Most stuck partitions'), /^oldest<script>.* 2 .* newer .* 5 /);

    const skip = await openDialog(page, 'Seek');
    await expectText(skip, `${group} in every partition of ${queue}`);
    await expectText(skip, 'Skips 7 pending messages');
    await skip.getByLabel('To the end').check();
    await confirm(skip, 'Seek', 'in 3 partitions');
    await expectText(card(page, 'Most stuck partitions'), 'Nothing is stuck');
    // The dialog proposes an hour ago.
    await confirm(await openDialog(page, 'Seek'), 'Seek', 'in 3 partitions');
    await expectText(stat(page, 'Lag in messages'), /^8 /);

    await confirm(await openDialog(page, 'Switch mode'), 'Switch', 'is in pop mode');
    await expectText(card(page, 'Settings'), /Mode Pop mode.*invisibleMs/);
    expect(await consumer.getMode()).toMatchObject({ mode: 'pop' });

    await link(page, oldest).click();
    const one = await openDialog(page, 'Seek');
    await one.getByLabel('To the end').check();
    await confirm(one, 'Seek', 'in 1 partition.');
    await link(page, group).click();
    await expectText(stat(page, 'Lag in messages'), /^6 /);
    await confirm(await openDialog(page, 'Delete group'), 'Delete', `Deleted ${group}`);
    expect(await queen.admin.listConsumerGroups({ queue })).toEqual([]);
  });
}
