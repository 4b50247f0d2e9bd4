// The consumer groups of the Kafka port, on a node of their own.

import type { Browser } from 'playwright-core';
import { test } from 'vitest';
import { createTopic, GroupMember } from '../../../integration/kafka/groups/requests.ts';
import { KafkaNodes } from '../../../integration/kafka/nodes.ts';
import { expectText, link, rowsOf, visit } from '../browser.ts';
import { at, hostile, times } from '../scene.ts';

/** Declares the tests. */
export function kafkaCases(browser: () => Browser): void {
  test('lists the Kafka groups, and shows the members and partitions of one', async () => {
    await using cluster = await KafkaNodes.start();
    const node = cluster.first;
    await createTopic(node, 'orders', 1);
    await node.client.queue('orders').push(times(5, (data) => ({ data })));
    const member = new GroupMember(
      await node.connect(),
      hostile('billing'),
      'orders',
      hostile('pod'),
    );
    await member.settle();
    await member.commit(2);

    const page = await visit(browser(), `${node.url}/${at('groups')}`);
    await expectText(rowsOf(page, 'Kafka groups'), /^billing.* orders classic Stable 1 3$/);
    await link(page, 'orders').click();
    await page.getByRole('heading', { name: 'orders' }).waitFor();
    await link(page, hostile('billing')).click();
    await expectText(rowsOf(page, 'Members'), /^pod.* 127\.0\.0\.1 1$/);
    await expectText(rowsOf(page, 'Partitions'), /^orders 0 2 5 3$/);
    await page.close();
  });
}
