// The module of a worker with threads. Its URL has the program, and the file that stands for the bank.

import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { tasksOf } from './code.ts';

const { sdk, name, program, file, life } = JSON.parse(
  new URL(import.meta.url).searchParams.get('of')!,
);

export const tasks = tasksOf(await import(sdk), name, program, {
  book: (it) => appendFileSync(file, `${JSON.stringify({ ...it, life })}\n`),
  sleep: (ms) => sleep(ms / 100),
  exit: () => process.exit(3),
  isHealed: () => existsSync(`${file}.healed`),
});
