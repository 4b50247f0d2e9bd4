// KV, locks, timers and schedules.

import { expect, onTestFinished, test } from 'vitest';
import { button, confirm, expectText, link, openDialog, rowsOf, stat } from '../browser.ts';
import { at, hostile, times, tokenOf } from '../scene.ts';
import type { Scene } from '../scene.ts';

const FOREVER = { forever: true } as const;

/** Declares the tests. */
export function stateCases(scene: () => Scene): void {
  test('browses keys, and deletes only the version that was shown', async () => {
    const { kv } = scene().queen;
    const key = hostile('key');
    await Promise.all(times(60, (i) => kv.put('carts', `a-${100 + i}`, i, FOREVER)));
    await kv.put('carts', key, { note: hostile('') }, FOREVER);
    const page = await scene().open(at('kv'), { token: tokenOf({ role: 'read-write' }) });
    await expectText(rowsOf(page, 'Namespaces'), 'carts 61');
    await link(page, 'carts').click();
    await button(page, 'Next').click();
    await expectText(rowsOf(page, 'Keys'), /^a-150 /);
    await page.getByLabel('Key starts with').fill('key<');
    await expectText(rowsOf(page, 'Keys'), /^key<script>/);
    await link(page, key).click();
    await page.reload();
    const drawer = page.getByRole('dialog', { name: 'Key', exact: true });
    await expectText(drawer, /Expires Never Value \{ "note": "<script>/);

    const stale = await openDialog(page, 'Delete key', drawer);
    await expectText(stale, `${key} from carts`);
    await kv.put('carts', key, 'rewritten', FOREVER);
    await button(stale, 'Delete').click();
    await expectText(stale.getByRole('alert'), 'the key has changed');
    await button(stale, 'Cancel').click();
    await expectText(drawer, 'Value "rewritten"');
    await confirm(await openDialog(page, 'Delete key', drawer), 'Delete', `Deleted the key ${key}`);
    expect(await kv.get('carts', key)).toMatchObject({ found: false });
  });

  test('lists the holders of locks, and releases one that has renewed since', async () => {
    const { locks } = scene().queen;
    const [name, owner, ttlSeconds] = ['report<script>alert(1)</script>', hostile('worker'), 3600];
    await locks.acquire(name, { owner, ttlSeconds });
    await locks.acquire('pool', { owner: 'first', ttlSeconds, limit: 2 });
    await locks.acquire('pool', { owner: 'second', ttlSeconds, limit: 2 });
    const page = await scene().open(at('locks'), { token: tokenOf({ role: 'read-write' }) });
    await expectText(rowsOf(page, 'Locks'), /^pool \w+ 0 .* pool \w+ 1 .* in (59m|1h)/);
    await page.getByLabel('Name starts with').fill('rep');
    await expectText(rowsOf(page, 'Locks'), /^report<script>.* worker<script>/);

    const release = await openDialog(page, 'Release');
    await expectText(release, `${name} from ${owner}`);
    const { token } = (await locks.get(name)).holders[0]!;
    await locks.renew(name, { token, owner, ttlSeconds });
    await confirm(release, 'Release', `Released the lock ${name}`);
    expect(await locks.get(name)).toMatchObject({ held: false });
  });

  test('shows a timer with its headers and payload, and cancels it', async () => {
    const { queen } = scene();
    const timer = queen.timer(hostile('later')).key(hostile('cart'));
    const payload = new TextEncoder().encode('{"cart":"ü","id":9007199254740993}');
    await timer
      .delay('1h')
      .headers({ via: hostile('') })
      .payload(payload)
      .schedule();
    await queen.admin.setStateSwitches({ timersFire: false });
    onTestFinished(async () => {
      await queen.admin.setStateSwitches({ timersFire: true });
    });
    const page = await scene().open(at('timers'));
    await expectText(page.getByRole('main'), 'Firing is switched off');
    await link(page, hostile('later')).click();
    await link(page, hostile('cart')).click();
    const drawer = page.getByRole('dialog', { name: 'Timer', exact: true });
    await expectText(
      drawer,
      `Headers via ${hostile('')} Payload { "cart": "ü", "id": 9007199254740993 }`,
    );
    await confirm(
      await openDialog(page, 'Cancel timer', drawer),
      'Discard message',
      'Cancelled the',
    );
    await expectText(page.getByRole('main'), 'No timers are pending');
    expect(await timer.peek()).toMatchObject({ found: false });
  });

  test('pushes a message with a delay, which its queue then shows as a timer', async () => {
    await scene().queen.queue('delayed').create();
    const page = await scene().open(at('queues', 'delayed'));
    const push = await openDialog(page, 'Push message');
    await push.getByLabel('Delay').fill('1h');
    await confirm(push, 'Push', 'The message enters Default in delayed at');
    await expectText(stat(page, 'Partitions'), /^0 /);
    await link(page, '1 delayed message').click();
    await expectText(rowsOf(page, 'Timers'), /^delayed\/.* in (59m|1h)/);
  });

  test('shows a schedule with its next runs, and runs, pauses and deletes it', async () => {
    const { queen } = scene();
    const [name, queue] = ['report<script>alert(1)</script>', hostile('reports')];
    const timing = { cron: '0 9 1 1 *', timezone: 'Europe/Rome' };
    await queen.schedules.put(name, { queue, ...timing, payload: { note: hostile('') } });
    const page = await scene().open(at('schedules'), { token: tokenOf({ role: 'read-write' }) });
    await expectText(rowsOf(page, 'Schedules'), '0 9 1 1 * Europe/Rome');
    await link(page, name).click();
    const drawer = page.getByRole('dialog', { name: 'Schedule', exact: true });
    await expectText(drawer, /Next runs .* Payload \{ "note": "<script>/);
    await confirm(await openDialog(page, 'Run now', drawer), 'Push message', 'Ran the schedule');
    expect(await queen.queue(queue).pop()).toHaveLength(1);
    await confirm(await openDialog(page, 'Pause schedule', drawer), 'Pause', 'Paused the');
    await expectText(drawer, 'Next runs Paused');
    await confirm(await openDialog(page, 'Resume schedule', drawer), 'Resume', 'Resumed the');
    await confirm(await openDialog(page, 'Delete schedule', drawer), 'Delete', 'Deleted the');
    await expectText(page.getByRole('main'), 'There are no schedules');
  });

  test('creates a schedule, and shows the digits of its payload as they were typed', async () => {
    const page = await scene().open(at('schedules'), { token: tokenOf({ role: 'read-write' }) });
    const dialog = await openDialog(page, 'New schedule');
    const typed = {
      Name: 'yearly',
      Queue: 'reports',
      When: '0 9 1 1 *',
      Payload: '[9007199254740993,1.50]',
    };
    for (const [label, text] of Object.entries(typed))
      await dialog.getByLabel(new RegExp(`^${label}`)).fill(text);
    await confirm(dialog, 'Create', 'Created the schedule');
    await link(page, 'yearly').click();
    await expectText(
      page.getByRole('dialog', { name: 'Schedule', exact: true }),
      /9007199254740993, 1\.50/,
    );
    await scene().queen.schedules.delete('yearly');
  });

  test('lets a reader see all of them on a phone, and change none', async () => {
    const claims = { tenant: 'stateful' };
    const queen = scene().connect({ ...claims, role: 'admin' });
    const long = 'x'.repeat(120);
    await queen.kv.put('carts', long, long, FOREVER);
    await queen.locks.acquire(long, { owner: long, ttlSeconds: 3600 });
    await queen.timer(long).key(long).delay('1h').payload(long).schedule();
    await queen.schedules.put(long, { queue: long, every: '1h', payload: long });
    const page = await scene().open(at('kv'), {
      token: tokenOf({ ...claims, role: 'read-only' }),
      viewport: { width: 360, height: 740 },
    });
    const views = {
      [`${at('kv', 'carts')}?key=${long}`]: `Never Value "${long}"`,
      [at('locks')]: `${long} ${long} in `,
      [`${at('timers', long)}?key=${long}`]: `Payload "${long}"`,
      [`${at('schedules')}?name=${long}`]: 'Every 1h',
    };
    for (const [address, loaded] of Object.entries(views)) {
      await page.evaluate(`location.hash = ${JSON.stringify(address)}`);
      await expectText(page.getByRole('main'), loaded);
      expect(await page.locator('main button[aria-haspopup]').count(), address).toBe(0);
      expect(await page.evaluate('document.documentElement.scrollWidth'), address).toBe(360);
    }
  });
}
