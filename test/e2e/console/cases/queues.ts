// One queue, and ephemeral queues.

import { expect, test } from 'vitest';
import { button, card, confirm, expectText, link, openDialog, rowsOf, stat } from '../browser.ts';
import { at, hostile, times } from '../scene.ts';
import type { Scene } from '../scene.ts';

/** Declares the tests. */
export function queueCases(scene: () => Scene): void {
  test('opens a queue, pushes to it, changes an option and deletes it', async () => {
    const { queen } = scene();
    const [queue, group] = [hostile('orders'), hostile('billing')];
    await queen.queue(queue).push({ data: 1 });
    await queen.queue(queue).group(group).commitOnDelivery().pop();
    const page = await scene().open(`${at('queues')}?search=orders`);
    await link(page, queue).click();
    await expectText(page.getByRole('heading', { level: 1 }), queue);
    await expectText(rowsOf(page, 'Consumer groups'), `${group} Ordered 0`);
    await card(page, 'Throughput').locator('canvas').waitFor();

    const push = await openDialog(page, 'Push message');
    await push.getByLabel('Payload').fill('{oops');
    await button(push, 'Push').click();
    await expectText(push.getByRole('alert'), 'The payload is not valid JSON');
    await push.getByLabel('Partition').fill(hostile('c'));
    await push.getByLabel('Payload').fill(JSON.stringify({ html: hostile('') }));
    await confirm(push, 'Push', `Pushed to ${hostile('c')} in ${queue}, at offset 0.`);
    await expectText(stat(page, 'Retained'), /^2 /);
    const [pushed] = await queen.queue(queue).group(group).pop();
    expect(pushed).toMatchObject({ partition: hostile('c'), data: { html: hostile('') } });

    await link(page, 'Options').click();
    const lease = rowsOf(page, 'Delivery').filter({ hasText: 'leaseTime' });
    const edit = await openDialog(page, 'Edit', lease);
    await edit.getByLabel('leaseTime').fill('soon');
    await button(edit, 'Save').click();
    await expectText(edit.getByRole('alert'), /leaseTime.*soon/);
    await edit.getByLabel('leaseTime').fill('45');
    await confirm(edit, 'Save', 'is 45.');
    await expectText(lease, 'leaseTime 45');

    const deletion = await openDialog(page, 'Delete queue');
    await expectText(deletion, `${queue} with 2 messages in 2 partitions`);
    expect(await button(deletion, 'Delete').isDisabled()).toBe(true);
    await deletion.getByLabel('Type its name to confirm').fill(queue);
    await confirm(deletion, 'Delete', `Deleted the queue ${queue}.`);
    await expect(queen.admin.getQueue(queue)).rejects.toMatchObject({ status: 404 });
    await page.goBack();
    await expectText(page.getByRole('main'), 'This queue does not exist');
  });

  test('shows, resets and deletes an ephemeral queue', async () => {
    const { ephemeral } = scene().queen;
    const queue = hostile('presence');
    await ephemeral.configure(queue, { maxLength: 500, ttlSeconds: 600 });
    // Enough partitions that every node owns some.
    await Promise.all(
      times(60, (i) => ephemeral.push(queue, [i], { partition: hostile(`p${i}`) })),
    );
    const page = await scene().open(at('ephemeral'));
    await link(page, queue).click();
    await expectText(card(page, 'Options'), 'Time to live 10m');
    await expectText(rowsOf(page, 'Partitions').first(), `${hostile('')} 1`);
    await expectText(stat(page, 'Messages'), /^60 /);
    await confirm(await openDialog(page, 'Reset'), 'Reset', 'Dropped 60 messages');
    await expectText(stat(page, 'Messages'), /^0 /);
    const deletion = await openDialog(page, 'Delete queue');
    await deletion.getByLabel('Type its name to confirm').fill(queue);
    await confirm(deletion, 'Delete', 'Deleted the ephemeral queue');
    await expectText(page.getByRole('main'), 'queen.ephemeral.push(');
  });
}
