// Signing in, and what each role is offered.

import { expect, test } from 'vitest';
import { button, confirm, expectText, link, openDialog, stat } from '../browser.ts';
import { at, hostile, tokenOf } from '../scene.ts';
import type { Scene } from '../scene.ts';
import { deadLetter } from './dead-letters.ts';

const QUEUE = 'guarded';

/** Declares the tests. */
export function accessCases(scene: () => Scene): void {
  test('lists keys, unblocks a subject and revokes a key', async () => {
    const { keys } = scene().queen;
    const { id } = await keys.create({ name: 'shop', grants: [{ queue: QUEUE, ops: ['read'] }] });
    await keys.block(id, 'ana', 'a leak');
    const page = await scene().open(at('keys'));
    await expectText(page.getByRole('main'), 'a leak');
    await confirm(await openDialog(page, 'Unblock'), 'Unblock', 'Unblocked ana');
    await confirm(await openDialog(page, 'Revoke'), 'Revoke', 'Revoked the key shop');
    await expectText(page.getByRole('main'), 'There is no key');
  });

  test('asks for a token, keeps the address, and offers each role only its actions', async () => {
    await deadLetter(scene().queen, QUEUE, ['refused']);
    const page = await scene().open(at('queues', QUEUE), { token: undefined });
    const signIn = async (token: string) => {
      await page.getByLabel('Token').fill(token);
      await page.keyboard.press('Enter');
    };
    await signIn(`${tokenOf({ role: 'admin' })}x`);
    await expectText(page.getByRole('alert'), 'The token was not accepted');

    const offered = async (address: string, loaded: string) => {
      await page.evaluate(`location.hash = ${JSON.stringify(address)}`);
      await expectText(page.getByRole('main'), loaded);
      const labels = await page.locator('main button[aria-haspopup]').allInnerTexts();
      // Its card loads by itself, at any time.
      return labels.filter((label) => label !== 'Change limits');
    };
    const actions = async () => [
      ...(await offered(at('queues', QUEUE), 'Retained')),
      ...(await offered(at('groups', hostile('mailer'), 'queues', QUEUE), 'Lag in time')),
      ...(await offered(at('dead-letters', QUEUE), 'Newest first')),
      ...new Set(await offered(at('cluster'), 'Node 3')),
    ];
    const expected = {
      'read-only': [],
      'read-write': ['Pause', 'Push message', 'Seek', 'Retry all', 'Pause', 'Replay matching'],
      admin: [
        ['Delete queue', 'Purge', 'Pause', 'Push message'],
        ['Delete group', 'Switch mode', 'Seek', 'Retry all', 'Pause'],
        ['Purge matching', 'Replay matching', 'Make leader'],
      ].flat(),
    };
    for (const [role, labels] of Object.entries(expected)) {
      await signIn(tokenOf({ role, sub: hostile('who') }));
      await expectText(page.getByRole('complementary'), `${hostile('who')} · ${role}`);
      if (role === 'read-only') await stat(page, 'Retained').waitFor();
      expect(await actions()).toEqual(labels);
      await button(page, 'Sign out').click();
    }

    await signIn(`Bearer ${tokenOf({ role: 'write-only' })}`);
    await expectText(page.getByRole('main'), 'Your token does not allow this page');
    const push = await openDialog(page, 'Push message');
    await push.getByLabel('Queue').fill(QUEUE);
    await confirm(push, 'Push', `Pushed to Default in ${QUEUE}`);
  });

  test('shows a tenant its own empty states, and no cluster', async () => {
    const page = await scene().open(at(), { token: tokenOf({ role: 'admin', tenant: 'new' }) });
    const main = page.getByRole('main');
    await expectText(
      main,
      /No queues yet.*new Queen\('http:\/\/127.*\.send\(.*Nothing needs attention/,
    );
    expect(await link(page, 'Cluster').count()).toBe(0);
    await link(page, 'Consumer groups').click();
    await expectText(main, /No consumer group yet.*\.consume\(/);
    await link(page, 'Dead letters').click();
    await expectText(main, /No dead letters.*'dlq'/);
    const examples = {
      Pools: /No pools.*\.setPool\(/,
      Jobs: /There are no jobs.*\.submit\(/,
      Traces: /No traces yet.*message\.trace\(/,
      KV: /No keys yet.*queen\.kv\.put\(/,
      Locks: /No lock is held.*queen\.locks\.acquire\(/,
      Timers: /No timers are pending.*\.schedule\(/,
    };
    for (const [section, example] of Object.entries(examples)) {
      await link(page, section).click();
      await expectText(main, example);
    }
  });

  test('asks again when the token stops being accepted', async () => {
    const page = await scene().open(at('cluster'));
    await stat(page, 'Leader').waitFor();
    const authorization = `Bearer ${tokenOf({ role: 'admin', exp: 1 })}`;
    await page.route('**/*', (route) =>
      route.continue({ headers: { ...route.request().headers(), authorization } }),
    );
    await link(page, 'Queues').click();
    await expectText(page.getByRole('alert'), /The token was not accepted.*expired/);
  });
}
