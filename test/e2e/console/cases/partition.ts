// The reason why a partition waits.

import { expect, test } from 'vitest';
import { card, expectText, rowsOf } from '../browser.ts';
import { at, hostile, times } from '../scene.ts';
import type { Scene } from '../scene.ts';

/** Declares the tests. */
export function partitionCases(scene: () => Scene): void {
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
    const [leased] = await queen.queue(queue).group(group).workerId(hostile('ada')).batch(1).pop();
    const page = await scene().open(at('queues', queue, 'partitions', partition));
    const delivery = card(page, 'Delivery');
    await expectText(delivery, 'Leased to a worker');
    await expectText(delivery, /Offsets 0 to 0, expires in \d.*Held for \d/);
    await expectText(delivery, hostile('ada'));
    await expectText(rowsOf(page, 'Messages'), /^2 Pending .* 1 Pending .* 0 Leased /);
    expect(await page.getByLabel('Consumer group').inputValue()).toBe(group);

    await queen.ack(leased!, 'failed', { error: new Error(hostile('boom')) });
    await expectText(delivery, /Last error.*boom.*Error: .* at .*partition\.ts/);
    await expectText(
      delivery,
      /Waiting to retry.*until [\d-]+ [\d:]+ .*Next change in (59m|1h).*1 failed/,
    );
    await expectText(rowsOf(page, 'Messages'), / 1 Pending .* 0 Next /);
    await page.getByLabel('Consumer group').selectOption('fast');
    await expectText(delivery, /Caught up.*At offset 3/);
    await expectText(rowsOf(page, 'Messages'), /^2 Passed .* 1 Passed .* 0 Passed /);
  });
}
