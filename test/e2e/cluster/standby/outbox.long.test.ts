// The outbox's relay command across a planned switch of sites.

import { runCli } from '@queen-ts/cli';
import { Queen } from '@queen-ts/client';
import { Outbox } from '@queen-ts/client/outbox';
import { Pool } from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../support/eventually.ts';
import { usePostgres, USES_POSTGRES } from '../../../support/postgres.ts';
import { repeated, Site, WAIT_MS } from './site.ts';

const postgres = usePostgres();

test.runIf(USES_POSTGRES)('the relay follows a switch, and does not go back', async () => {
  const [source, standby] = await Site.pair(1);
  const [from, to] = [source.urls[0]!, standby.urls[0]!];
  const database = await (await postgres()).database();
  const pool = new Pool({ connectionString: database });
  onTestFinished(() => pool.end());
  const outbox = new Outbox();
  await outbox.install(pool);

  const stop = new AbortController();
  let log = '';
  const write = (text: string) => void (log += text);
  const relay = runCli(['outbox', 'relay', '--url', from, '--standby-url', to], {
    version: '0.0.0',
    env: { DATABASE_URL: database },
    writeOut: write,
    writeError: write,
    runBroker: () => Promise.reject(new Error('the relay runs no broker')),
    interrupts: () => stop.signal,
  });
  onTestFinished(async () => {
    stop.abort();
    await relay;
  });
  await expect.poll(() => log, { timeout: 10_000 }).toContain('The relay is running');
  const send = async (payload: number) => {
    await pool.query(`INSERT INTO queen_outbox.queen_outbox (queue, payload) VALUES ('q', $1)`, [
      payload,
    ]);
    await eventually('no rows', async () => (await outbox.status(pool)).pending === 0, WAIT_MS);
  };

  await send(1);
  await repeated(() => source.command('switch', '--to', to));
  await send(2);
  expect((await source.command('unfence', '--force')).code).toBe(0);
  await send(3);

  const stored = async (url: string) => {
    await using queen = new Queen({ url, handleSignals: false });
    return (await queen.queue('q').batch(10).pop()).map(({ data }) => data);
  };
  expect([await stored(from), await stored(to)]).toEqual([[1], [1, 2, 3]]);
});
