// Pools and their keys.

import { expect, test } from 'vitest';
import { button, card, confirm, expectText, link, openDialog, rowsOf, stat } from '../browser.ts';
import { at, hostile, times } from '../scene.ts';
import type { Scene } from '../scene.ts';

/** Declares the tests. */
export function poolCases(scene: () => Scene): void {
  test('shows what holds a key back, and raises, pauses and resumes it', async () => {
    const { queen } = scene();
    const [name, queue, key] = [hostile('pool'), hostile('pooled'), hostile('key')];
    await queen.admin.setPool(name, {
      key: '{key}|*',
      groups: [{ queue }],
      perKey: { concurrency: 2, rate: { count: 100, perMs: 1000 } },
    });
    await queen.admin.setPoolKey(name, key, { weight: 3 });
    await queen.queue(queue).push(times(5, (data) => ({ data, partition: `${key}|${data}` })));
    await queen.queue(queue).partitions(5).batch(5).pop();
    const page = await scene().open(at('pools'));
    await link(page, name).click();
    await expectText(rowsOf(page, 'Keys'), /2 of 2 3 .*Its concurrency/);
    await expectText(stat(page, 'Active keys'), '1');

    const dialog = await openDialog(page, 'Change limits');
    await dialog.getByLabel('Slots').fill('0');
    await button(dialog, 'Save').click();
    await expectText(dialog, 'concurrency');
    await dialog.getByLabel('Slots').fill('50');
    await confirm(dialog, 'Save', 'Saved');
    await expectText(rowsOf(page, 'Keys'), '2 of 50');
    expect((await queen.admin.listPoolOverrides(name)).overrides).toEqual([
      { key, concurrency: 50, rate: null, weight: 3 },
    ]);

    await confirm(await openDialog(page, 'Pause'), 'Pause', 'Paused');
    await expectText(rowsOf(page, 'Keys'), 'Paused');
    await confirm(await openDialog(page, 'Resume'), 'Resume', 'Resumed');
    expect((await queen.admin.getPoolKey(name, key)).pause).toBeNull();

    await page.getByLabel('Exact key').fill('idle');
    await expectText(card(page, 'Keys'), 'Nothing uses this key');
    await confirm(await openDialog(page, 'Pause'), 'Pause', 'Paused idle');
    await expectText(rowsOf(page, 'Keys'), /^idle 0 of 2/);
  });
}
