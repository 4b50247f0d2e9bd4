// The standard streams and the signals of a real process, as commands see them.

import { createInterface } from 'node:readline';
import type { HostStreams } from './host.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** Opens no stream and handles no signal until a command asks for it. */
export function processStreams(process: NodeJS.Process): HostStreams {
  const { stdout, stderr } = process;
  let signal: AbortSignal | undefined;
  return {
    terminal: {
      get isInput() {
        return process.stdin.isTTY;
      },
      isOutput: stdout.isTTY,
      isError: stderr.isTTY,
      get columns() {
        return stdout.columns || stderr.columns || 80;
      },
    },
    readInput: () => process.stdin,
    ask: (prompt) =>
      new Promise((resolve) => {
        const reader = createInterface({ input: process.stdin, output: stderr });
        reader.once('close', () => resolve(undefined));
        reader.once('SIGINT', () => reader.close());
        reader.question(prompt, (line) => {
          resolve(line);
          reader.close();
        });
      }),
    drainOut: () => new Promise((resolve) => stdout.write('', (error) => resolve(!error))),
    interrupts: () => (signal ??= watchInterrupts(process)),
  };
}

/** The handlers go with the first signal, so a second one ends the process at once. */
function watchInterrupts(process: NodeJS.Process): AbortSignal {
  const controller = new AbortController();
  const interrupt = (): void => {
    for (const name of SIGNALS) process.off(name, interrupt);
    controller.abort();
  };
  for (const name of SIGNALS) process.on(name, interrupt);
  process.stdout.once('error', interrupt);
  return controller.signal;
}
