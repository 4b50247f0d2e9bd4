// Finding a partition, reading and tailing it, and the reason why it waits.

import { expect, test } from 'vitest';
import { button, card, confirm, expectText, link, openDialog, rowsOf } from '../browser.ts';
import { at, hostile, pushItems, times } from '../scene.ts';
import type { Scene } from '../scene.ts';

/** Declares the tests. */
export function partitionCases(scene: () => Scene): void {
  test('finds one entity among 50,000, pages through its messages and tails them', async () => {
    const [queue, partition] = ['devices', hostile('device')];
    const items = times(50_000, (i) => ({ queue, partition: `device-${i}`, payload: i }));
    await pushItems(scene(), { role: 'admin' }, items);
    const target = scene().queen.queue(queue).partition(partition);
    await target.push(times(30, (n) => ({ data: { n, note: hostile('') } })));
    const page = await scene().open(`${at('queues', queue)}?tab=partitions`);
    await page.getByLabel('Find a partition').fill('vice-49998');
    await expectText(rowsOf(page, 'Partitions'), /^device-49998 /);
    await page.getByLabel('Find a partition').fill(partition);
    await link(page, partition).click();

    const newest = rowsOf(page, 'Messages').first();
    await expectText(newest, /^29 .*"n":29,"note":"<script>alert/);
    await target.push({ data: 'tailed' });
    await expectText(newest, /^30 .*"tailed"/);
    await button(page, 'Older').click();
    await expectText(newest, /^5 /);
    expect(await button(page, 'Live tail').getAttribute('aria-pressed')).toBe('false');
    await link(page, '3').click();
    await page.reload();
    await expectText(page.getByRole('dialog'), /Message 3.*"n": 3, "note": "<script>alert/);
    await page.keyboard.press('Escape');

    // More digits than a JavaScript number holds.
    const push = await openDialog(page, 'Push message');
    await push.getByLabel('Payload').fill('{"id": 9007199254740993}');
    await confirm(push, 'Push', 'at offset 31');
    await button(page, 'Live tail').click();
    await expectText(newest, '{"id":9007199254740993}');
  });

  test('says why it is not moving: a lease, then the backoff after a failure', async () => {
    const { queen } = scene();
    const [queue, partition, group] = [hostile('stuck'), hostile('p'), hostile('slow')];
    await queen
      .queue(queue)
      .config({ backoffMs: [3_600_000] })
      .create();
    await queen
      .queue(queue)
      .partition(partition)
      .push(times(3, (data) => ({ data })));
    await queen.queue(queue).group('fast').batch(3).commitOnDelivery().pop();
    const [leased] = await queen.queue(queue).group(group).batch(1).pop();
    const page = await scene().open(at('queues', queue, 'partitions', partition));
    const delivery = card(page, 'Delivery');
    await expectText(delivery, 'Leased to a worker');
    await expectText(delivery, /Offsets 0 to 0, expires in \d/);
    await expectText(rowsOf(page, 'Messages'), /^2 Pending .* 1 Pending .* 0 Leased /);
    expect(await page.getByLabel('Consumer group').inputValue()).toBe(group);

    await queen.ack(leased!, 'failed', { error: hostile('boom') });
    await expectText(delivery, /Waiting to retry.*Next change in (59 min|1 h).*1 failed/);
    await page.getByLabel('Consumer group').selectOption('fast');
    await expectText(delivery, /Caught up.*At offset 3/);
    await expectText(rowsOf(page, 'Messages'), /^2 Done .* 1 Done .* 0 Done /);
  });
}
