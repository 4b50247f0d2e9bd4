// Filtered groups and bulk actions, on the page of a follower.

import { expect, test } from 'vitest';
import { confirm, expectText, goTo, link, openDialog, rowsOf, stat } from '../browser.ts';
import { at, inTenant, times } from '../scene.ts';
import type { Scene } from '../scene.ts';

/** Declares the tests. */
export function filteredCases(scene: () => Scene): void {
  const followerUrl = async () => {
    const { cluster } = scene();
    return cluster.urls[(await cluster.electedLeader()) % cluster.urls.length];
  };

  test('a new filtered group lags and seeks by the times of the pushes', async () => {
    const { queen, open } = inTenant(scene(), 'late-filter');
    const send = (n: number) => queen.queue('q').send({ n }, { partition: 'p' });
    await Promise.all([0, 1].map(send));
    const page = await open(at('groups'), await followerUrl());
    // The dialog takes whole seconds.
    const secondMs = Math.ceil(Date.now() / 1000) * 1000;
    await expect.poll(Date.now, { timeout: 5000 }).toBeGreaterThan(secondMs + 100);
    await Promise.all([2, 3].map(send));
    await queen.queue('q').group('f').where('data.n >= 1').pop();
    await queen.admin.seekConsumerGroup('f', 'q', { timestamp: new Date(0) });
    const [{ totals }] = await queen.admin.listConsumerGroups({ group: 'f', totals: true });
    expect(Date.parse(totals.oldestPendingAt)).toBeLessThanOrEqual(secondMs);

    await expectText(rowsOf(page, 'Consumer groups'), /^f q \D+ 3 /);
    await link(page, 'f').click();
    await expectText(stat(page, 'Lag in messages'), /^3 /);
    const seek = await openDialog(page, 'Seek');
    const local = new Date(secondMs - new Date().getTimezoneOffset() * 60_000).toISOString();
    await seek.getByLabel('Time', { exact: true }).fill(local.slice(0, 19).replace(/:00$/, ''));
    await confirm(seek, 'Seek', 'in 1 partition');
    await expectText(stat(page, 'Lag in messages'), /^2 /);
  });

  test("replays a filtered group's dead letters to it alone, and cancels a page of jobs", async () => {
    const { queen, open } = inTenant(scene(), 'bulk');
    await queen.queue('q').push(times(6, (n) => ({ data: { n }, partition: `p${n}` })));
    const group = (name: string) => queen.queue('q').group(name).batch(9).partitions(9).wait(false);
    await group('plain').commitOnDelivery().pop();
    const matches = await group('f').where('data.n >= 2').pop();
    await Promise.all(matches.map((it) => queen.ack(it, 'dlq')));
    const page = await open(`${at('dead-letters', 'q')}?group=f`, await followerUrl());
    await confirm(await openDialog(page, 'Replay matching'), 'Replay 4', 'Replayed 4 dead letters');
    await goTo(page, at('groups'));
    await expectText(rowsOf(page, 'Consumer groups'), /^f q \D+ 4 .* plain q \D+ 0 /);

    await Promise.all(times(12, (n) => queen.queue('jobs').submit(n, { partition: `p${n}` })));
    await goTo(page, at('jobs'));
    await expectText(page.getByLabel('States'), 'All 12');
    await page.getByLabel('Select this page').click();
    await confirm(await openDialog(page, 'Cancel 12 jobs'), 'Cancel 12 jobs', 'Cancelled 12 jobs.');
    expect(await queen.countJobs()).toMatchObject({ waiting: 0, cancelled: 12 });
  });
}
