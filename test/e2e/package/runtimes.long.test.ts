// The packed SDK under Node, Bun, Deno and workerd, in a bundle, and under the manual's TypeScript.

import { reservePort } from '@queen-ts/base/testing';
import { Queen } from '@queen-ts/client';
import { globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { useBroker } from '../../support/use-broker.ts';
import { INSTALL_MS_MAX, Project, ROOT } from './project.ts';

const RUNTIMES = { bun: '1.5.0', deno: '2.9.10', workerd: '1.20270101.1' };
const OFFLINE = { DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };

const broker = useBroker();
let project: Project;

const bin = (name: string) => join(project.path, 'node_modules/.bin', name);
const ownTool = (name: string) =>
  [process.execPath, join(ROOT, 'node_modules/.bin', name)] as const;
const write = (name: string, text: string) => writeFileSync(join(project.path, name), text);
const bundle = (file: string) =>
  project.run([
    ...ownTool('rolldown'),
    file,
    '--minify',
    '--platform',
    'browser',
    '--file',
    `${file}.js`,
  ]);
const connect = () => new Queen({ url: broker.process.url, handleSignals: false });

beforeAll(async () => {
  project = await Project.create();
  const allowScripts = { bun: true, deno: true, workerd: true };
  write('package.json', JSON.stringify({ type: 'module', dependencies: RUNTIMES, allowScripts }));
  await project.run(['npm', 'install', '--prefix', '.']);
  // The SDK imports no other package, so unpacking it is enough.
  const cwd = join(project.path, 'node_modules/queen-ts');
  mkdirSync(cwd);
  await project.run(['tar', '-xzf', await project.tarball(), '--strip-components=1'], { cwd });
  await project.addPrograms();
}, INSTALL_MS_MAX);

afterAll(() => project.dispose());

test.each([
  ['node', () => [process.execPath]],
  ['bun', () => [bin('bun')]],
  ['deno', () => [bin('deno'), 'run', '--allow-net=127.0.0.1']],
])('%s sends, works and watches, and gives a long job back on SIGTERM', async (name, command) => {
  const { child, output, ended } = project.start(
    [...command(), 'runtime.mjs', broker.process.url, name],
    { env: OFFLINE },
  );
  await eventually('the program runs its last job', () => output.stdout + output.stderr !== '');
  expect(output).toEqual({ stdout: 'running\n', stderr: '' });
  // npm's `deno` is a launcher that passes no signal on, so the whole process group gets it.
  process.kill(-child.pid!, 'SIGTERM');
  await ended;
  await using queen = connect();
  expect(await queen.queue(name).wait(false).pop()).toMatchObject([{ data: 'long' }]);
});

test("under Bun, 300 watches leave room for the application's own fetch", async () => {
  const { output, ended } = project.start([bin('bun'), 'many-watches.mjs', broker.process.url], {
    env: OFFLINE,
  });
  expect([await ended, output]).toEqual([0, { stdout: '300\n', stderr: '' }]);
});

test.each(['before', 'after', 'never'])(
  'under Deno, a signal listener that is added %s decides the exit',
  async (when) => {
    const { output, ended } = project.start(
      [bin('deno'), 'run', '--allow-net=127.0.0.1', 'deno-signal.mjs', broker.process.url, when],
      { env: OFFLINE },
    );
    await eventually('the program runs', () => output.stdout + output.stderr !== '');
    process.kill(Number(output.stdout), 'SIGTERM');
    expect([await ended, output.stderr]).toEqual([when === 'never' ? 0 : 7, '']);
  },
);

test('in workerd, concurrent requests share one client', async () => {
  const port = await reservePort();
  await bundle('edge.mjs');
  write(
    'edge.capnp',
    `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (
      services = [
        (name = "broker", external = (address = "${new URL(broker.process.url).host}", http = ())),
        (name = "app", worker = (
          modules = [(name = "app", esModule = embed "edge.mjs.js")],
          compatibilityDate = "2026-01-01",
          globalOutbound = "broker")),
      ],
      sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "app")]);`,
  );
  const { output } = project.start([bin('workerd'), 'serve', 'edge.capnp']);
  const call = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}/${path}`);
    expect(response.status, `${path}: ${output.stderr}`).toBe(200);
    return response.json();
  };
  await eventually('workerd serves', () => call('send/first'));
  await using queen = connect();
  void queen
    .queue<number>('submit')
    .concurrency(20)
    .each()
    .consume(({ data }) => data * 2);
  void queen
    .queue<number>('request')
    .concurrency(20)
    .respond(({ data }) => data * 2);
  const queued = { status: 'queued' };
  for (const [name, expected] of Object.entries({
    forget: null,
    send: queued,
    delay: { status: 'scheduled' },
    condition: queued,
    validate: queued,
    submit: 42,
    request: 42,
    ack: [[1, 2], true],
    watch: { payload: 1 },
    standby: [true, true, true],
  })) {
    const results = await Promise.all(Array.from({ length: 20 }, (_, i) => call(`${name}/${i}`)));
    expect(results, name).toMatchObject(results.map(() => expected));
  }
});

test('a page that only watches takes at most 30 KB', async () => {
  write('page.mjs', "export { watch } from 'queen-ts';");
  await bundle('page.mjs');
  expect(readFileSync(join(project.path, 'page.mjs.js')).length).toBeLessThanOrEqual(30_000);
});

test("the manual's TypeScript compiles with the types of the real libraries", async () => {
  for (const name of ['@opentelemetry', '@types', 'kafkajs', 'pino', 'zod'])
    symlinkSync(join(ROOT, 'node_modules', name), join(project.path, 'node_modules', name));
  write(
    'given.ts',
    `import { pino } from 'pino';
    import * as sdk from 'queen-ts';
    declare global {
      const Queen: typeof sdk.Queen, QueenError: typeof sdk.QueenError, queen: sdk.Queen, z: typeof import('zod').z;
    }
    for (const logger of [pino(), console]) new Queen({ url: '', logger, fetch });`,
  );
  const files = globSync(['README.md', 'docs/*.md', 'docs/{guides,operating,reference}/*.md'], {
    cwd: ROOT,
  }).flatMap((page) =>
    [...readFileSync(join(ROOT, page), 'utf8').matchAll(/^```ts\n(.*?)^```/gms)].map(
      ([, code], i) => {
        const file = `${page.replaceAll('/', '-')}.${i}.ts`;
        write(file, code!);
        return file;
      },
    ),
  );
  const options =
    '--noEmit --strict --skipLibCheck --module nodenext --lib esnext --types node'.split(' ');
  const { output, ended } = project.start([...ownTool('tsc'), ...options, 'given.ts', ...files]);
  await ended;
  // A sample may use names that it does not define, and then its callbacks have no types.
  const errors = output.stdout
    .split('\n')
    .filter((line) => !/^$|TS(2304|2552|7006|7031|18004):/.test(line));
  expect([errors, output.stderr]).toEqual([[], '']);
});
