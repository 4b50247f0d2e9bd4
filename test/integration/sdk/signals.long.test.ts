// SIGINT and SIGTERM in a program that uses the SDK, with and without listeners of its own.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { numbered, useSdk } from './fixture.ts';

const { broker, connect, queueName } = useSdk();

/** Runs a worker on two messages. Its handler goes on until the program's input ends. */
async function start(listener = '') {
  const name = queueName();
  await connect().queue(name).push(numbered(2));
  const program = `
    import { once } from 'node:events';
    import { Queen } from '@queen-ts/client';
    const [url, name] = process.argv.slice(1);
    // A listener would change what the SDK does, and another signal as a marker could overtake this one.
    const emit = process.emit.bind(process);
    process.emit = (event, ...args) => {
      if (event === 'SIGINT' || event === 'SIGTERM') console.log('seen');
      return emit(event, ...args);
    };
    ${listener}
    const queen = new Queen(url);
    const worker = queen.queue(name).batch(2).each().consume(async () => {
      console.log('running');
      await once(process.stdin.resume(), 'end');
    });`;
  const args = [
    '--conditions=source',
    '--input-type=module',
    '-e',
    program,
    broker.process.url,
    name,
  ];
  const child = spawn(process.execPath, args, { cwd: import.meta.dirname });
  onTestFinished(() => void child.kill('SIGKILL'));
  const exit = once(child, 'exit');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  await lines.next();
  const signal = async (...names: NodeJS.Signals[]) => {
    for (const it of names) child.kill(it);
    await Promise.all(names.map(() => lines.next()));
  };
  const left = async () => (await connect().queue(name).wait(false).pop()).map(({ data }) => data);
  return { child, exit, signal, left };
}

test.each([[['SIGTERM']], [['SIGINT', 'SIGTERM']]])(
  '%j lets the handler finish, then exits with 0',
  async (names) => {
    // Only the SDK can end this program.
    const { child, exit, signal, left } = await start('setInterval(() => {}, 1000);');
    await signal(...names);
    child.stdin.end();
    expect([await exit, await left()]).toEqual([[0, null], [1]]);
  },
);

test('a later signal exits at once', async () => {
  const { child, exit, signal } = await start();
  await signal('SIGINT');
  const repeat = setInterval(() => child.kill('SIGINT'), 100);
  onTestFinished(() => clearInterval(repeat));
  expect(await exit).toEqual([1, null]);
});

test.each(['on', 'once'])(
  'a listener added with %s() can send after the workers have stopped',
  async (add) => {
    const { child, exit, signal, left } = await start(`
    process.${add}('SIGTERM', async () => {
      await worker;
      await queen.queue(name).send('goodbye', { partition: 'p' });
      process.exitCode = 7;
    });`);
    await signal('SIGTERM');
    child.stdin.end();
    expect([await exit, await left()]).toEqual([
      [7, null],
      [1, 'goodbye'],
    ]);
  },
);
