// The Python package: its slow tests, and the three ways to install it.

import { execFile } from 'node:child_process';
import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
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
  test('outlives restarts, lost leases and the loss of a leader', async () => {
    const { stdout } = await run('python3', ['-m', 'pytest', '-m', 'slow'], PACKAGE).catch(
      (it) => it,
    );
    expect(stdout).toMatch(/= \d+ passed, \d+ deselected/);
  });

  test.for(['folder', 'wheel', 'git URL'])('installs from its %s', async (source) => {
    const cwd = mkdtempSync(join(tmpdir(), 'queen-ts-pip-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    await run('python3', ['-m', 'venv', 'env'], cwd);
    if (source === 'wheel') await run('env/bin/pip', ['wheel', '--no-deps', PACKAGE], cwd);
    const sources = {
      folder: PACKAGE,
      wheel: globSync('*.whl', { cwd })[0],
      'git URL': `git+${pathToFileURL(ROOT).href}#subdirectory=packages/client-python`,
    };
    await run('env/bin/pip', ['install', sources[source]], cwd);
    expect((await run('env/bin/python', ['-c', PROBE], cwd)).stdout).toBe('1 True\n');
  });
});
