// The list of commands, in the order in which `--help` shows them.

import type { Command } from 'commander';
import type { CliContext } from '../host.ts';
import { addBackup } from './backup/backup.ts';
import { addRecover } from './backup/recover.ts';
import { addDev } from './dev.ts';
import { addServe } from './serve.ts';
import { addToken } from './token.ts';

/** Each entry adds one command to the program. */
export const COMMANDS: readonly ((program: Command, context: CliContext) => void)[] = [
  addDev,
  addServe,
  addBackup,
  addRecover,
  addToken,
];
