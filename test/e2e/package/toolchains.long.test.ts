// The package under other people's tools: package managers, test runners and TypeScript's module modes.

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { INSTALL_MS_MAX, Project, ROOT } from './project.ts';

const TOOLS = [
  'pnpm@12.31.0',
  'yarn@1.22.22',
  'berry@npm:@yarnpkg/cli-dist@4.19.0',
  'jest@30.5.2',
  'typescript@5.9.3',
];

/** The body of a test file, for any runner with global `test` and `expect`. */
const BROKER_TESTS = `
test.each([() => startBroker({ dir: 'data-' + process.pid }), createTestBroker])('%#', async (start) => {
  const { client, url, close } = await start();
  expect(client).toBeInstanceOf(Queen);
  await client.queue('jobs').push([{ data: { id: 1 } }]);
  const seen = [];
  await client.queue('jobs').limit(1).each().consume(async (message) => void seen.push(message.data));
  expect(seen).toEqual([{ id: 1 }]);
  await expect(client.queue('x'.repeat(1000)).create()).rejects.toBeInstanceOf(QueenError);
  if (url !== undefined) expect(await (await fetch(url)).text()).toContain('<title>Queen TS</title>');
  await close();
}, 120_000);
`;

const FAKE_TIMER_TEST = `
jest.useFakeTimers();
const { createTestBroker } = require('queen-ts/testing');
test('worker', async () => {
  const { client, clock, close } = await createTestBroker();
  const handler = jest.fn();
  client.queue('jobs').each().consume(handler);
  await clock.advance();
  await client.queue('jobs').send({ id: 1 });
  await clock.advance();
  expect(handler).toHaveBeenCalledTimes(1);
  await close();
}, 30_000);
`;

const IMPORTS = `
import { Queen, QueenError } from 'queen-ts';
import { startBroker } from 'queen-ts/embed';
import { createTestBroker } from 'queen-ts/testing';
`;

const TYPED_PROGRAM = `${IMPORTS}
async function main(): Promise<void> {
  for (const broker of [await startBroker({ dir: process.argv[2] }), await createTestBroker()]) {
    const client: Queen = broker.client;
    // @ts-expect-error The client is not of type any.
    const wrong: number = broker.client;
    await client.queue<{ id: number }>('jobs').push({ data: { id: 1 } });
    await broker.close();
  }
  console.log(QueenError.name);
}
void main();
`;

let project;
let tarball;
let registry;

const tool = (path) => join(project.scratch, 'tools/node_modules', path);

beforeAll(async () => {
  project = await Project.create();
  tarball = await project.tarball();
  registry = (await project.run(['npm', 'config', 'get', 'registry'])).trim();
  await project.run(['npm', 'install', '--prefix', join(project.scratch, 'tools'), ...TOOLS]);
  await project.run(['npm', 'install', '--prefix', '.', '--engine-strict', tarball]);
}, INSTALL_MS_MAX);

afterAll(() => project.dispose());

describe('other tools', () => {
  async function newProject() {
    const other = await Project.create();
    onTestFinished(() => other.dispose());
    await other.addPrograms();
    await writeFile(join(other.path, 'package.json'), '{ "name": "app", "private": true }');
    return other;
  }

  it.each([
    ['pnpm', () => [tool('.bin/pnpm'), 'add', tarball]],
    ['Yarn 1', () => ['node', tool('yarn/bin/yarn.js'), 'add', '--registry', registry, tarball]],
  ])('%s installs a package that works', async (_, command) => {
    const other = await newProject();
    await other.run(command());
    expect(await other.run(['node', 'in-process.mjs'])).toBe('done\n');
    const broker = await other.serve(['node_modules/.bin/queen-ts', 'serve']);
    expect(await other.run(['node', 'orders.mjs', broker.url])).toBe('done\n');
  });

  it("Yarn 4 with Plug'n'Play installs a package that works", async () => {
    const other = await newProject();
    const yarn = ['node', tool('berry/bin/yarn.js')];
    const env = {
      YARN_NPM_REGISTRY_SERVER: registry,
      YARN_ENABLE_TELEMETRY: '0',
      YARN_GLOBAL_FOLDER: join(other.scratch, 'yarn'),
    };
    await other.run([...yarn, 'add', `queen-ts@file:${tarball}`], { env });
    for (const program of ['in-process.mjs', 'required.cjs']) {
      expect(await other.run([...yarn, 'node', program], { env })).toBe('done\n');
    }
    const broker = await other.serve([...yarn, 'queen-ts', 'serve'], env);
    await other.run([...yarn, 'queen-ts', 'backup', 'create', 'b', '--url', broker.url], { env });
  });

  it('Jest runs tests with both brokers, without flags', async () => {
    const requires = IMPORTS.replaceAll(/import (.*) from (.*);/g, 'const $1 = require($2);');
    await writeFile(join(project.path, 'brokers.test.js'), requires + BROKER_TESTS);
    const jest = ['node', tool('jest/bin/jest.js'), '--no-watchman', 'brokers.test.js'];
    const { output, ended } = project.start(jest);
    expect(await ended, output.stderr).toBe(0);
    expect(output.stderr).toContain('2 passed, 2 total');
  });

  it('Jest runs a worker on the test broker with fake timers from the start', async () => {
    await writeFile(join(project.path, 'timers.test.js'), FAKE_TIMER_TEST);
    const jest = ['node', tool('jest/bin/jest.js'), '--no-watchman', 'timers.test.js'];
    const { output, ended } = project.start(jest);
    expect(await ended, output.stderr).toBe(0);
  });

  it.each([
    ['commonjs', 'cts'],
    ['node16', 'cts'],
    ['nodenext', 'cts'],
    ['nodenext', 'mts'],
  ])('TypeScript 5 with module %s compiles a .%s file that runs', async (module, extension) => {
    await writeFile(join(project.path, `${module}.${extension}`), TYPED_PROGRAM);
    const types = ['--typeRoots', join(ROOT, 'node_modules/@types'), '--types', 'node'];
    const options = ['--strict', '--target', 'es2021', '--module', module, ...types];
    // The declarations themselves are checked once: it is most of the time.
    if (module !== 'commonjs') options.push('--skipLibCheck');
    const tsc = ['node', tool('typescript/bin/tsc'), ...options, `${module}.${extension}`];
    expect(await project.run(tsc)).toBe('');
    const program = `${module}.${extension.replace('ts', 'js')}`;
    const run = project.run(['node', program, `${program}.data`]);
    expect(await run).toBe('QueenError\n');
  });
});

it.each(['forks', 'threads'])('Vitest runs tests with both brokers in %s', async (pool) => {
  await writeFile(join(project.path, 'brokers.test.mjs'), IMPORTS + BROKER_TESTS);
  const vitest = [process.execPath, join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run'];
  const options = ['--globals', '--pool', pool, 'brokers.test.mjs'];
  expect(await project.run([...vitest, ...options], { env: { NO_COLOR: '1' } })).toMatch(
    /2 passed/,
  );
});
