// The overview: rates and lag over time, the cluster's health, and what needs attention.

import { test } from 'vitest';
import { card, expectText, link, rowsOf, stat } from '../browser.ts';
import { at, hostile, times } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { deadLetter } from './dead-letters.ts';

const NEGLECTED = hostile('neglected');

/** Pushes a message that nobody consumes and one that fails, so that they are old when the test runs. */
export async function startBacklog({ queen }: Scene): Promise<void> {
  await queen.queue(NEGLECTED).push({ data: 0 });
  const blocked = () => queen.queue('blocked').partition('order-7');
  await queen
    .queue('blocked')
    .config({ backoffMs: [3_600_000] })
    .create();
  await blocked().push({ data: 0 });
  await queen.ack(await blocked().pop(), 'failed');
}

/** Declares the tests. */
export function overviewCases(scene: () => Scene): void {
  test('shows rates, lag, health, and each kind of problem', async () => {
    const { queen } = scene();
    await deadLetter(queen, hostile('poison'), ['bad']);
    // The largest queue, and the backlog that grows most.
    await queen.queue(NEGLECTED).push(times(20_000, () => ({ data: 'x'.repeat(300) })));
    const page = await scene().open(at());
    const attention = card(page, 'Needs attention');
    await expectText(attention, `No consumer: ${NEGLECTED} 20,001 messages pending`);
    await expectText(attention, 'Blocked by a failure: order-7 of blocked');
    await expectText(attention, `Lag is growing: ${NEGLECTED}`);
    await expectText(attention, `Dead letters: ${hostile('poison')} 1 message`);
    await expectText(attention, 'Disk is filling: nodes 1, 2, 3');
    await expectText(attention, `Retention is off: ${NEGLECTED}`);
    await expectText(stat(page, 'Cluster'), 'Healthy 3 of 3 nodes up');
    await expectText(stat(page, 'Pushed'), /^[1-9][\d.]*K?\/s/);
    await expectText(card(page, 'Throughput'), /Pushed [\d.]+K?\/s/);
    await expectText(card(page, 'Lag'), /Oldest pending message [1-9]\d*(s|m)/);
    await expectText(rowsOf(page, 'Busiest queues'), NEGLECTED);

    const hour = page.waitForResponse((it) => it.url().includes('rangeSeconds=3600') && it.ok());
    await link(page, '1h').click();
    await hour;
    await link(attention, hostile('poison')).click();
    await expectText(rowsOf(page, 'Errors'), /^bad /);
  });
}
