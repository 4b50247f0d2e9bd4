// Runs kubectl and helm in a namespace of the run's own, in the cluster that KUBECONFIG names.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

export const NAMESPACE = `queen-ts-test-${randomBytes(3).toString('hex')}`;

const WAIT_MS_MAX = 300_000;

async function run(program: string, args: string[], input = ''): Promise<string> {
  const running = promisify(execFile)(program, ['-n', NAMESPACE, ...args], {
    timeout: WAIT_MS_MAX,
    maxBuffer: 2 ** 26,
  });
  running.child.stdin!.on('error', () => {}).end(input);
  return (await running).stdout;
}

export const kubectl = (...args: string[]) => run('kubectl', args);
export const helm = (...args: string[]) => run('helm', args);
export const helmWithValues = (values: string, ...args: string[]) =>
  run('helm', [...args, '-f', '-'], values);
export const exec = (pod: string, ...command: string[]) => kubectl('exec', pod, '--', ...command);
export const get = async (...args: string[]) =>
  JSON.parse(await kubectl('get', ...args, '-o', 'json'));

export function apply(manifest: string | object): Promise<string> {
  return run(
    'kubectl',
    ['apply', '-f', '-'],
    typeof manifest === 'string' ? manifest : JSON.stringify(manifest),
  );
}

/** Repeats an attempt until it resolves with something other than undefined or false. */
export async function until(what: string, attempt: () => unknown) {
  let last = '';
  for (
    const endMs = performance.now() + WAIT_MS_MAX;
    performance.now() < endMs;
    await pause(1000)
  ) {
    const value = await Promise.try(attempt).catch((error) => void (last = `: ${error.message}`));
    if (value !== undefined && value !== false) return value;
  }
  throw new Error(`waited ${WAIT_MS_MAX / 1000} s in vain for ${what}${last}`);
}
