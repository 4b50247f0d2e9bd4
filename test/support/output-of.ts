// What a process prints.

import type { Readable } from 'node:stream';

interface Printing {
  readonly stdout: Readable | null;
  readonly stderr: Readable | null;
}

/** Gathers what a child prints from now on; both texts grow while it runs. */
export function outputOf({ stdout, stderr }: Printing): { stdout: string; stderr: string } {
  const output = { stdout: '', stderr: '' };
  stdout?.setEncoding('utf8').on('data', (text: string) => {
    output.stdout += text;
  });
  stderr?.setEncoding('utf8').on('data', (text: string) => {
    output.stderr += text;
  });
  return output;
}
