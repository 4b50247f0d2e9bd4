// What must hold for the package however it was installed.

import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { expectBatchesOnThread, expectCompressedBatches } from './compressed-batches.ts';
import { ROOT } from './project.ts';
import type { Project } from './project.ts';

const TYPED_PROGRAM = `
import { Queen } from 'queen-ts';
import { startBroker } from 'queen-ts/embed';
import { createTestBroker } from 'queen-ts/testing';

await using embedded = await startBroker({ dir: 'data', port: 0 });
await using test = await createTestBroker();
export const clients: Queen[] = [embedded.client, test.client];
export const advanced: Promise<void> = test.clock.advance(1000);
// @ts-expect-error The directory is required.
await startBroker({});
// @ts-expect-error The client is not of type any.
export const wrong: number = test.client;
`;

/** Declares the tests. `getProject` returns a project in which `queen-ts` is installed. */
export function itWorksWhenInstalled(getProject: () => Project): void {
  beforeAll(() => getProject().addPrograms());

  it('prints its version', async () => {
    const { version } = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8'));
    expect(await getProject().run(['npx', '--no', '--', 'queen-ts', '--version'])).toBe(
      `${version}\n`,
    );
  });

  it('takes at most 30 MB, and brings no Node of its own', async () => {
    const project = getProject();
    const kibibytes = Number.parseInt(await project.run(['du', '-sk', 'node_modules']));
    expect(kibibytes * 1024).toBeLessThanOrEqual(30e6);
    expect(await project.run(['ls', 'node_modules/.bin'])).not.toMatch(/^node$/m);
  });

  it('serves a program that uses the SDK, and shuts down when npx gets SIGTERM', async () => {
    const project = getProject();
    const broker = await project.serve(['npx', '--no', 'queen-ts', 'serve']);
    expect(await project.run(['node', 'orders.mjs', broker.url])).toBe('done\n');
    expect(await (await fetch(broker.url)).text()).toContain('<title>Queen TS</title>');
    expect(await (await fetch(`${broker.url}/metrics/prometheus`)).text()).toContain(
      'process_cpu_seconds_total',
    );
    broker.child.kill('SIGTERM');
    await broker.ended;
    expect(broker.output.stdout).toMatch(/INFO +stopped\n$/);
  });

  it('embeds a broker and a test broker that share the classes of the SDK', async () => {
    const { output, ended } = getProject().start(['node', 'in-process.mjs']);
    const code = await ended;
    expect({ ...output, code }).toEqual({ stdout: 'done\n', stderr: '', code: 0 });
  });

  it('takes Snappy and LZ4 on the Kafka port, as ES modules and as CommonJS', () =>
    expectCompressedBatches(getProject()));

  it('decodes and renders on a Kafka thread', () => expectBatchesOnThread(getProject()));

  it('has complete type declarations', async () => {
    const project = getProject();
    await writeFile(join(project.path, 'typed.mts'), TYPED_PROGRAM);
    const tsc = [process.execPath, join(ROOT, 'node_modules/.bin/tsc')] as const;
    const options = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2022'];
    expect(await project.run([...tsc, ...options, 'typed.mts'])).toBe('');
  });
}
