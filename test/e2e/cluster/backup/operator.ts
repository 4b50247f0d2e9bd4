// What an operator does in the tests of backup and recovery: runs `queen-ts` commands, and
// pushes and reads messages.

import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { entryOf, INHERITED_ENVIRONMENT, launchBroker } from '@queen-ts/bench/launcher';
import { runCli } from '@queen-ts/cli';
import { within } from '../../../support/eventually.ts';
import type { HttpClient } from '../../../support/http-client.ts';
import { outputOf } from '../../../support/output-of.ts';
import { readEverything } from '../../../support/push-load.ts';
import type { ToolRun } from '../../../support/run-tool.ts';
import { CURRENT } from '../../../upgrade/releases.ts';
import type { MemberProcess } from '../harness/member-process.ts';

const DEADLINE_MS = 120_000;
const VERSION: string = JSON.parse(readFileSync(join(CURRENT, 'package.json'), 'utf8')).version;
const DIE_AT_STEP = new URL('die-at-step.ts', import.meta.url).href;

/** Starts the executable. */
export function startCli(args: readonly string[], variables = {}): ChildProcess {
  const env = { ...INHERITED_ENVIRONMENT, ...variables };
  return spawn(process.execPath, [join(CURRENT, 'scripts/queen-ts.mjs'), ...args], { env });
}

/** Resolves when a process has ended; kills one that takes too long. */
export async function ended(child: ChildProcess): Promise<ToolRun> {
  const output = outputOf(child);
  try {
    const [code] = await within('the end of a command', once(child, 'close'), DEADLINE_MS);
    return { code: code as number | null, ...output };
  } finally {
    child.kill('SIGKILL');
  }
}

/** Runs the executable. */
export function executable(...args: string[]): Promise<ToolRun> {
  return ended(startCli(args));
}

/** Runs a command in this process, which saves the start of the executable. Offline operations still get a process. */
export function cli(...args: string[]): Promise<ToolRun> {
  return cliWith({}, ...args);
}

/** As {@link cli}, with environment variables. */
export async function cliWith(
  variables: Record<string, string>,
  ...args: string[]
): Promise<ToolRun> {
  const output = { stdout: '', stderr: '' };
  const writeOut = (text: string): void => void (output.stdout += text);
  const running = runCli(args, {
    version: VERSION,
    env: variables,
    writeOut,
    writeBytes: (bytes) => writeOut(Buffer.from(bytes).toString()),
    writeError: (text) => void (output.stderr += text),
    async runBroker({ env, args: brokerArgs = [], input = [], onOutput = writeOut }) {
      const environment = env as Record<string, string>;
      const child = launchBroker({
        entry: entryOf(),
        args: brokerArgs,
        environment,
        stdio: 'pipe',
      });
      // A child that ends before its input does has said why.
      pipeline(input, child.stdin!, () => {});
      const { code, stdout, stderr } = await ended(child);
      output.stderr += stderr;
      onOutput(stdout);
      return code ?? 128;
    },
  });
  return { code: await within('the end of a command', running, DEADLINE_MS), ...output };
}

/** Runs an offline operation as the executable does, and kills it at a step. Resolves with whether it got there. */
export async function dieAtStep(request: object, step: number): Promise<boolean> {
  const { code, stderr } = await ended(
    launchBroker({
      entry: entryOf(),
      args: ['--offline', JSON.stringify(request)],
      preload: DIE_AT_STEP,
      environment: { DIE_AT_STEP: String(step) },
      stdio: 'pipe',
    }),
  );
  if (code !== null && code !== 0) throw new Error(stderr);
  return code === null;
}

/** Starts a member that must exit with 1; resolves with what it printed. */
export async function refusalOf(member: MemberProcess): Promise<string> {
  const before = member.log.length;
  await member.spawn();
  const { code } = await member.exited();
  if (code !== 1) throw new Error(`member ${member.id} exited with ${code}`);
  return member.log.slice(before);
}

/** Pushes `count` messages to one partition, one request each. Resolves with `id payload` of each. */
export async function pushSome(
  client: HttpClient,
  {
    name,
    count,
    sizeBytes = 8,
  }: { readonly name: string; readonly count: number; readonly sizeBytes?: number },
): Promise<string[]> {
  const pushed: string[] = [];
  for (let i = 0; i < count; i++) {
    const transactionId = `${name}-${i}`;
    const payload = randomBytes(sizeBytes / 2).toString('hex');
    await client.push([{ queue: 'orders', transactionId, payload }]);
    pushed.push(`${transactionId} ${payload}`);
  }
  return pushed;
}

/** What {@link pushSome} has stored, read with a new group. */
export async function stored(client: HttpClient): Promise<string[]> {
  const messages = await readEverything(client, 'orders', randomBytes(4).toString('hex'));
  return messages.map(({ transactionId, data }) => `${transactionId} ${data as string}`);
}
