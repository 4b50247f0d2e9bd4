// The Python package: its slow tests, and the three ways to install it.

import { execFile } from 'node:child_process';
import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { usesPython } from '../../support/python.ts';

const ROOT = join(import.meta.dirname, '../../..');
const PACKAGE = join(ROOT, 'packages/client-python');

/** Without Pydantic and OpenTelemetry. */
const PROBE = `
import importlib.resources, queen_ts
queen = queen_ts.Queen()
queen.task("a")(lambda order: order)
print(queen._tasks["a"].parse(1), (importlib.resources.files(queen_ts) / "py.typed").is_file())`;

const run = (program, args, cwd) => promisify(execFile)(program, args, { cwd });

describe.runIf(usesPython())('the Python package', () => {
  // Installing pip takes seconds, so one copy serves each empty environment.
  let tools;
  beforeAll(async () => {
    tools = mkdtempSync(join(tmpdir(), 'queen-ts-pip-'));
    await run('python3', ['-m', 'venv', tools], tools);
    return () => rmSync(tools, { recursive: true });
  }, 120_000);

  test('outlives restarts, lost leases and the loss of a leader', async () => {
    const { stdout } = await run('python3', ['-m', 'pytest', '-m', 'slow'], PACKAGE).catch(
      (it) => it,
    );
    expect(stdout).toMatch(/= \d+ passed, \d+ deselected/);
  });

  test.for(['folder', 'wheel', 'git URL'])('installs from its %s', async (source) => {
    const cwd = mkdtempSync(join(tmpdir(), 'queen-ts-pip-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    await run('python3', ['-m', 'venv', '--without-pip', 'env'], cwd);
    const pip = (...args) => run(join(tools, 'bin/pip'), ['--python', 'env', ...args], cwd);
    if (source === 'wheel') await pip('wheel', '--no-deps', PACKAGE);
    const sources = {
      folder: PACKAGE,
      wheel: globSync('*.whl', { cwd })[0],
      'git URL': `git+${pathToFileURL(ROOT).href}#subdirectory=packages/client-python`,
    };
    await pip('install', '--no-compile', sources[source]);
    expect((await run('env/bin/python', ['-c', PROBE], cwd)).stdout).toBe('1 True\n');
  });
});
