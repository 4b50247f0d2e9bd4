// A campaign shares its time, repeats failures by command, and leaves no process behind.

import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { reportOf, runCampaign } from './campaign.ts';
import { execute } from './execute.ts';
import { PARTS } from './parts.ts';

const partNamed = (name) => PARTS.find((it) => it.name === name);

function campaignOf(parts, minutes, endingOf) {
  let seed = 0;
  const nextSeed = () => (seed += 1);
  const onRun = () => {};
  return runCampaign({ parts, minutes, nextSeed, onRun, execute: async (it) => endingOf(it) });
}

describe('a campaign', () => {
  it('runs every fuzzer, and only scripts that exist', () => {
    const { scripts } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url)));
    const used = PARTS.map((part) => part.command(1).script);
    const fuzzers = Object.keys(scripts).filter((name) => name.startsWith('fuzz:'));
    expect(used).toEqual(expect.arrayContaining(fuzzers));
    expect(Object.keys(scripts)).toEqual(expect.arrayContaining(used));
  });

  it('runs every part, however short it is', async () => {
    const runs = await campaignOf(PARTS, 1, () => ({ isGreen: true, elapsedMs: 60_000 }));
    expect(runs.map(({ part }) => part)).toEqual(PARTS);
  });

  it('divides the time by weight, however long a run takes', async () => {
    const parts = [partNamed('simulator'), partNamed('routes')];
    const runs = await campaignOf(parts, 80, ({ script }) => ({
      isGreen: true,
      elapsedMs: script === 'sim' ? 60_000 : 300_000,
    }));
    expect(reportOf(parts, runs).split('\n').slice(2)).toEqual([
      '| simulator |   60 |    60.0 |      0 |',
      '| routes    |    4 |    20.0 |      0 |',
      '| all       |   64 |    80.0 |      0 |',
    ]);
  });

  it('goes on after a failure, and names the command that repeats it', async () => {
    const parts = [partNamed('models'), partNamed('chaos')];
    const runs = await campaignOf(parts, 2, () => ({ elapsedMs: 60_000, logFile: 'a.log' }));
    const report = reportOf(parts, runs);
    expect(report).toContain(
      'models failed, see a.log\n  QUEEN_TEST_CASES_PERCENT=20 QUEEN_TEST_SEED=1 npm run test:long -- test/',
    );
    expect(report).toContain('chaos failed, see a.log\n  npm run chaos -- --minutes 3 --seed 2');
  });
});

describe('a run', () => {
  const checkout = mkdtempSync(join(tmpdir(), 'queen-campaign-'));
  const logFile = join(checkout, 'run.log');
  const scripts = {
    exit: 'echo $WORD; exit',
    save: 'echo cause > $TMPDIR/member-1.log; exit 1',
    hang: 'sleep 600 & echo $! > pid; wait',
  };
  writeFileSync(join(checkout, 'package.json'), JSON.stringify({ scripts }));
  afterAll(() => rmSync(checkout, { recursive: true }));

  const run = (script, args, options) => {
    const execution = { checkout, logFile, limitMs: 60_000, signal: new AbortController().signal };
    return execute({ script, args, environment: { WORD: 'seeded' } }, { ...execution, ...options });
  };

  it('keeps its output only if it fails', async () => {
    expect(await run('exit', ['3'])).toMatchObject({ isGreen: false, logFile });
    expect(readFileSync(logFile, 'utf8')).toContain('seeded');
    expect(await run('exit', ['0'])).toMatchObject({ isGreen: true });
    expect(existsSync(logFile)).toBe(false);
  });

  it('keeps the logs that it saved in its temporary folder', async () => {
    await run('save', []);
    expect(readFileSync(logFile, 'utf8')).toContain('member-1.log:\ncause');
  });

  it('fails when it hangs', async () => {
    expect(await run('hang', [], { limitMs: 1 })).toMatchObject({ isGreen: false });
    expect(readFileSync(logFile, 'utf8')).toContain('killed: no end after 1 ms');
  });

  it('ends with all its processes when the campaign is interrupted @slow', async () => {
    const pidFile = join(checkout, 'pid');
    rmSync(pidFile, { force: true });
    const stop = new AbortController();
    const running = run('hang', [], { signal: stop.signal });
    const readPid = () => existsSync(pidFile) && Number(readFileSync(pidFile, 'utf8'));
    const pid = await vi.waitUntil(readPid, { timeout: 60_000 });
    stop.abort();
    expect(await running).toBeUndefined();
    await vi.waitFor(() => expect(() => process.kill(pid, 0)).toThrow('ESRCH'), 60_000);
  });
});
