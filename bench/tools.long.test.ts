// Every command line tool among the npm scripts explains itself, and refuses an unknown option.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';

const ROOT = dirname(import.meta.dirname);

describe('the tools of package.json', () => {
  const run = promisify(execFile);
  const { scripts } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8')) as {
    readonly scripts: Readonly<Record<string, string>>;
  };
  const tools = Object.entries(scripts).flatMap(([name, command]) => {
    const args = /^exec node (--conditions=source .+)$/.exec(command)?.[1]?.split(' ');
    // `openapi` takes no options.
    return args === undefined || name === 'openapi' ? [] : [[name, args] as const];
  });

  test('are found', () => {
    expect(tools.map(([name]) => name)).toEqual(
      expect.arrayContaining(['bench', 'bench:gate', 'conformance', 'sim', 'chaos', 'fuzz:routes']),
    );
  });

  test.each(tools)(
    '%s has a help, and one line for an option that is not there',
    async (name, args) => {
      const call = (option: string) =>
        run(process.execPath, [...args, option], { cwd: ROOT }).then(
          ({ stdout, stderr }) => ({ code: 0, stdout, stderr }),
          (error: { code: number; stdout: string; stderr: string }) => error,
        );
      // In turn, so that the second process finds its modules in the compile cache.
      const [help, wrong] = [await call('--help'), await call('--no-such-option')];
      expect(help).toMatchObject({ code: 0, stderr: '' });
      expect(help.stdout).toContain(
        args[2] ? `npm run bench:run -- ${args[2]} ` : `npm run ${name} -- `,
      );
      expect(wrong).toMatchObject({ code: 2, stdout: '' });
      expect(wrong.stderr).toMatch(/^Unknown option '--no-such-option' .*\n$/);
    },
  );
});
