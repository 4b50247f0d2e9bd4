// Packs the checkout, installs the tarball in an empty directory and uses it as a user would.

import { execFileSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
// @boundaries-ignore the scripts belong to no workspace
import { BROKER_NODE_FLAGS } from '../../../scripts/node-flags.mjs';
import { eventually } from '../../support/eventually.ts';
import { itWorksWhenInstalled } from './installed-package.ts';
import { INSTALL_MS_MAX, Project, ROOT } from './project.ts';

const BIN = 'node_modules/.bin/queen-ts';

/** Makes any Node report the version of one that is too old for the broker. */
const AS_NODE_24 = [
  '--import',
  "data:text/javascript,Object.defineProperty(process.versions,'node',{value:'24.21.0'})",
];

let project: Project;
let tarball: string;

beforeAll(async () => {
  project = await Project.create();
  tarball = await project.tarball();
  await project.install(tarball);
}, INSTALL_MS_MAX);

afterAll(() => project.dispose());

describe('the installed tarball', () => {
  itWorksWhenInstalled(() => project);

  it('explains that the in-process brokers need a newer Node', async () => {
    const { output, ended } = project.start(['node', ...AS_NODE_24, 'in-process.mjs']);
    expect(await ended).toBe(1);
    expect(output.stderr).toMatch(/startBroker\(\) needs Node.js 26 or newer/);
  });

  it('explains that the executable needs a newer Node', async () => {
    const { output, ended } = project.start(['node', ...AS_NODE_24, BIN, 'serve']);
    expect(await ended).toBe(1);
    expect(output.stderr).toBe('queen-ts: needs Node.js 26 or newer, this is 24.21.0\n');
  });

  it('runs the examples of the embedding guide', async () => {
    const guide = await readFile(join(ROOT, 'docs/embedding.md'), 'utf8');
    const examples = [...guide.matchAll(/^```js\n([^]*?)^```/gm)].map(([, code = '']) => code);
    expect(examples).toHaveLength(2);
    for (const code of examples) {
      await writeFile(join(project.path, 'example.mjs'), code);
      await project.run(['node', 'example.mjs']);
    }
  });

  it('has modules that V8 can keep with one byte for each character', async () => {
    const paths = globSync(join(project.path, 'node_modules/queen-ts/dist/*.js'));
    expect(paths.length).toBeGreaterThan(5);
    for (const path of paths)
      expect(
        (await readFile(path, 'utf8')).match(/.{0,40}[\u0100-\uffff]/)?.[0],
        path,
      ).toBeUndefined();
  });

  it("has LevelDB's binaries for the documented platforms, and its sources for the others", async () => {
    const cwd = join(project.path, 'node_modules/queen-ts/node_modules/classic-level');
    expect(globSync('prebuilds/*/*', { cwd }).toSorted()).toEqual([
      'prebuilds/darwin-x64+arm64/classic-level.node',
      'prebuilds/linux-arm64/classic-level.armv8.node',
      'prebuilds/linux-x64/classic-level.musl.node',
      'prebuilds/linux-x64/classic-level.node',
      'prebuilds/win32-x64/classic-level.node',
    ]);
    const sources = globSync('**/*.{c,cc,h,in,gyp,gypi}', {
      cwd: join(ROOT, 'node_modules/classic-level'),
    }).filter((path) => !/_(test|bench)\.cc?$/.test(path));
    expect(sources).toContain('binding.gyp');
    expect(globSync('**', { cwd })).toEqual(expect.arrayContaining(sources));
  });

  it('passes publint and attw', () => lint(tarball, 'strict'));
});

describe('the executable', () => {
  it('runs the broker on its own Node with the flags of npm start', async () => {
    const { child, ended } = await project.serve([process.execPath, BIN, 'serve']);
    const command = childCommandOf(child.pid);
    expect(command).toContain(`${process.execPath} ${BROKER_NODE_FLAGS.join(' ')} `);
    child.kill('SIGTERM');
    expect(await ended).toBe(0);
  });

  it('exits with the code of a broker that refuses to start', async () => {
    const { output, ended } = project.start([BIN, 'serve'], { env: { PORT: 'many' } });
    expect(await ended).toBe(1);
    expect(output.stderr).toContain('PORT="many" is not valid');
  });

  it('takes the broker with it when it is killed', async () => {
    const { child, output, ended } = await project.serve([BIN, 'serve']);
    child.kill('SIGKILL');
    await ended;
    expect(output.stdout).toMatch(/INFO +stopped\n$/);
  });

  it.runIf(process.platform === 'linux')('ends when npx is killed', async () => {
    const { child, output, ended } = await project.serve(['npx', '--no', 'queen-ts', 'serve']);
    child.kill('SIGKILL');
    await ended;
    expect(output.stdout).toMatch(/INFO +stopped\n$/);
  });

  it('prints a program in dev mode that works', async () => {
    const dev = await project.serve([BIN, 'dev']);
    const sample = /^ {2}import [^]*?\n(?=\n\S)/m;
    const code = await eventually('the next steps', () => sample.exec(dev.output.stdout)?.[0]);
    await writeFile(join(project.path, 'hello.mjs'), code);
    const hello = project.start(['node', 'hello.mjs']);
    await eventually('the message', () => hello.output.stdout + hello.output.stderr !== '', 60_000);
    expect(hello.output).toEqual({ stdout: expect.stringContaining('Hello, Queen'), stderr: '' });
    hello.child.kill('SIGKILL');
    dev.child.kill('SIGINT');
    expect(await dev.ended).toBe(0);
  });
});

describe('@queen-ts/client', () => {
  it('packs and installs alone, and passes publint and attw', async () => {
    // Without scripts: a build would rewrite files that other tests are using.
    const client = await project.pack(ROOT, ['--workspace=packages/client', '--ignore-scripts']);
    const alone = await Project.create();
    try {
      await alone.install(client);
      const lock = JSON.parse(await readFile(join(alone.path, 'package-lock.json'), 'utf8'));
      expect(Object.keys(lock.packages)).toEqual(['', 'node_modules/@queen-ts/client']);
      const script = "import('@queen-ts/client').then(({ Queen }) => console.log(Queen.name))";
      expect(await alone.run(['node', '--eval', script])).toBe('Queen\n');
    } finally {
      await alone.dispose();
    }
    await lint(client, 'esm-only');
  });
});

/** Throws with the findings. */
async function lint(file: string, profile: 'strict' | 'esm-only'): Promise<void> {
  const tool = (name: string) => [process.execPath, join(ROOT, 'node_modules/.bin', name)] as const;
  await project.run([...tool('publint'), '--strict', file]);
  await project.run([...tool('attw'), '--profile', profile, file]);
}

function childCommandOf(pid: number | undefined): string | undefined {
  const table = execFileSync('ps', ['-A', '-ww', '-o', 'ppid=,args='], { encoding: 'utf8' });
  return table.split('\n').find((line) => Number.parseInt(line) === pid);
}
