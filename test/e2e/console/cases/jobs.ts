// The Jobs page.

import { event, task } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { button, confirm, expectText, link, openDialog, rowsOf, WAIT_MS } from '../browser.ts';
import { at, hostile, tokenOf } from '../scene.ts';
import type { Scene } from '../scene.ts';

const POLL = { timeout: WAIT_MS };

/** Declares the tests. */
export function jobCases(scene: () => Scene): void {
  test('shows jobs with their results, and cancels one', async () => {
    const claims = { role: 'read-write', tenant: 'jobs' };
    const queue = () => scene().connect(claims).queue(hostile('reports'));
    const done = await queue().submit(1);
    await queue()
      .limit(1)
      .each()
      .consume((_, { progress }) => {
        progress(hostile('half'));
        return hostile('result');
      });
    const open = await queue().submit(2);
    const page = await scene().open(at('jobs'), { token: tokenOf(claims) });
    await expectText(
      rowsOf(page, 'Jobs'),
      /reports<script>.* waiting .* completed "result<script>/,
    );
    await confirm(await openDialog(page, 'Cancel job'), 'Cancel job', 'Cancelled the job');
    expect(await open.status()).toMatchObject({ state: 'cancelled' });
    await link(page, done.id).click();
    await expectText(page.getByRole('dialog'), /"half<script>.* Result "result<script>/);

    const reader = scene().connect({ ...claims, role: 'read-only' });
    const ends = [done, open].map(({ id }) =>
      reader
        .job(id)
        .result()
        .catch(({ code }) => code),
    );
    expect(await Promise.all(ends)).toEqual([hostile('result'), 'job_cancelled']);
    await expect(scene().queen.job(done.id).status()).rejects.toThrow('there is no job');
  });

  test("shows a task's steps as a timeline, and ends one that is cancelling", async () => {
    const claims = { role: 'admin', tenant: 'tasks' };
    const queen = scene().connect(claims);
    const order = task('order', {
      async run(_, { step }) {
        await step.run(hostile('charge'), () => hostile('receipt'));
        await step.sleep('cool-off', '1h').catch(() => step.waitForEvent('refund', event('paid')));
      },
    });
    await using _worker = queen.work([order]);
    const job = await queen.submit(order, 1);
    await expect.poll(() => job.history(), POLL).toHaveLength(2);
    await job.cancel();
    const page = await scene().open(at('jobs'), { token: tokenOf(claims) });
    await link(page, job.id).click();
    await expectText(
      page.getByRole('list', { name: 'Timeline' }),
      /charge<script>.* run .*"receipt<script>.* cool-off sleep, failed .* Waits for the event paid/,
    );
    await page.keyboard.press('Escape');
    await confirm(await openDialog(page, 'Cancel job'), 'Cancel job', 'Cancelled the job');
    expect(await job.status()).toMatchObject({ state: 'cancelled' });
  });

  test('filters jobs on a phone, follows a dependency to its stack, and retries and cancels a selection', async () => {
    const claims = { role: 'read-write', tenant: 'failing-jobs' };
    const queen = scene().connect({ ...claims, role: 'admin' });
    const queue = () => queen.queue('reports');
    await queue().config({ retryLimit: 0 }).create();
    const first = await queue().submit(hostile('payload'), { partition: 'a' });
    await queue().submit(2, { partition: 'b' });
    const mail = await queen.queue('mails').submit(3, { dependsOn: [first] });
    await queue()
      .limit(2)
      .each()
      .consume(function render(_, { progress }) {
        progress(0.4);
        throw new Error(hostile('no paper'));
      });
    const viewport = { width: 390, height: 800 };
    const page = await scene().open(at('jobs'), { token: tokenOf(claims), viewport });
    const [states, drawer] = [page.getByLabel('States'), page.locator('dialog.drawer')];
    await expectText(states, 'All 3 Waiting 0 Running 0 Completed 0 Failed 3');
    await link(page, mail.id).click();
    await link(drawer, first.id).click();
    await expectText(
      drawer,
      /no paper<script>.* 40% Attempts 1 .* Duration .*"payload<script>.* Stack .* at .*render/,
    );
    await button(drawer, 'Close').click();
    expect(
      await page.locator('.table-scroll').evaluate((it) => it.scrollWidth - it.clientWidth),
    ).toBe(0);

    await page.getByLabel('Select this page').click();
    await confirm(await openDialog(page, 'Retry 3 jobs'), 'Retry 3 jobs', 'Retried 3 jobs.');
    await link(states, 'waiting 3').click();
    await expect.poll(() => rowsOf(page, 'Jobs').count(), POLL).toBe(3);
    await page.getByLabel('Queue', { exact: true }).fill('reports');
    await expectText(states, 'All 2 Waiting 2');
    await page.getByLabel('Partition', { exact: true }).fill('a');
    await expect.poll(() => rowsOf(page, 'Jobs').count(), POLL).toBe(1);
    await page.getByLabel(`Select ${first.id}`).click();
    await confirm(await openDialog(page, 'Cancel 1 job'), 'Cancel 1 job', first.id);
    expect(await queen.countJobs()).toMatchObject({ waiting: 1, cancelled: 1, failed: 1 });
  });

  test('follows a child to the task that has called it', async () => {
    const claims = { role: 'admin', tenant: 'children' };
    const queen = scene().connect(claims);
    const cover = task('cover', { run: () => 'cover.png' });
    const book = task('book', { run: (_, { step }) => step.call('draw', cover, 1) });
    await using _worker = queen.work([book, cover]);
    const job = await queen.submit(book, 1);
    await job.result();
    const [child] = (await queen.listJobs({ parent: job.id })).rows;
    const page = await scene().open(`${at('jobs')}?job=${child!.id}`, { token: tokenOf(claims) });
    const drawer = page.locator('dialog.drawer');
    await expectText(drawer, 'Called by');
    await link(drawer, job.id).click();
    await expectText(page.getByRole('list', { name: 'Timeline' }), /draw .*"cover.png"/);
  });

  test('retries a job with its dependents by default', async () => {
    const claims = { role: 'read-write', tenant: 'dependents' };
    const queen = scene().connect(claims);
    const first = await queen.queue('reports').submit(1);
    const mail = await queen.queue('mails').submit(2, { dependsOn: [first] });
    await queen.ack(await queen.queue('reports').pop(), 'dlq');
    await expect(mail.result()).rejects.toThrow('its dependency');
    const page = await scene().open(`${at('jobs')}?job=${first.id}`, { token: tokenOf(claims) });
    await button(page.locator('dialog.drawer'), 'Retry job').click();
    const dialog = page.getByRole('dialog', { name: 'Retry job' });
    expect(await dialog.getByRole('radio', { name: 'With dependents' }).isChecked()).toBe(true);
    await button(dialog, 'Retry job').click();
    await expect.poll(() => mail.status(), POLL).toMatchObject({ state: 'waiting' });
  });

  test('removes the records of finished jobs after a confirmation', async () => {
    const claims = { role: 'admin', tenant: 'finished-jobs' };
    const queen = scene().connect(claims);
    await (await queen.queue('q').submit(1)).cancel();
    await queen.queue('q').submit(2);
    const page = await scene().open(`${at('jobs')}?queue=q`, { token: tokenOf(claims) });
    const dialog = await openDialog(page, 'Remove records');
    await dialog.getByLabel('Older than').fill('soon');
    await button(dialog, 'Remove records').click();
    await expectText(dialog, 'olderThan');
    await dialog.getByLabel('Older than').fill('');
    await confirm(dialog, 'Remove records', 'Removed 1 record.');
    await expectText(page.getByLabel('States'), 'All 1 Waiting 1');
  });

  test('keeps the state of selected jobs current when they leave the filter', async () => {
    const claims = { role: 'read-write', tenant: 'selected-jobs' };
    const queen = scene().connect(claims);
    for (const n of [1, 2]) await queen.queue('q').submit(n, { partition: n });
    const page = await scene().open(`${at('jobs')}?state=waiting`, { token: tokenOf(claims) });
    await page.getByLabel('Select this page').click();
    await queen.ack(await queen.queue('q').partition('1').pop(), true, { result: 'done' });
    await expectText(rowsOf(page, 'Jobs'), /waiting .* completed "done"/);
    await button(page, 'Cancel 1 job').waitFor();
  });

  test('keeps a row with long names low, and names a key that prevents a retry', async () => {
    const claims = { role: 'read-write', tenant: 'long-jobs' };
    const [queen, name] = [scene().connect(claims), 'monthly-statements-'.repeat(8)];
    const submit = () => queen.queue(name).submit(1, { partition: name, key: 'may' });
    await submit();
    await queen.ack(await queen.queue(name).pop(), 'dlq');
    await submit();
    const page = await scene().open(at('jobs'), { token: tokenOf(claims) });
    for (const width of [1366, 390]) {
      await page.setViewportSize({ width, height: 800 });
      expect((await rowsOf(page, 'Jobs').first().boundingBox())!.height).toBeLessThan(100);
      expect(
        await page.locator('.table-scroll').evaluate((it) => it.scrollWidth - it.clientWidth),
      ).toBe(0);
    }
    const dialog = await openDialog(page, 'Retry job');
    await button(dialog, 'Retry job').click();
    await expectText(dialog, 'the key of an open job');
  });
}
