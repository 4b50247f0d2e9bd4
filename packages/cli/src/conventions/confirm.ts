// The question before a destructive command.

import type { Command } from 'commander';
import type { CliContext } from '../host.ts';
import { CliError } from './exit.ts';
import { safeText } from './text.ts';

/** The parsed option. */
export interface ConfirmOptions {
  readonly yes?: boolean;
}

/** Adds `--yes`. */
export function withYes(command: Command): Command {
  return command.option('-y, --yes', 'do not ask for confirmation');
}

/** Returns if the user agrees or passed `--yes`. Throws otherwise, and when nobody can be asked. */
export async function confirm(
  context: CliContext,
  options: ConfirmOptions,
  question: string,
): Promise<void> {
  if (options.yes === true) return;
  if (!context.terminal.isInput) {
    throw new CliError(`${question} There is no terminal to ask on: pass --yes to confirm`);
  }
  const reply = await context.ask(`${safeText(question)} [y/N] `);
  if (reply === undefined) context.writeError('\n');
  if (!/^y(es)?$/i.test(reply?.trim() ?? '')) throw new CliError('cancelled; nothing was changed');
}
