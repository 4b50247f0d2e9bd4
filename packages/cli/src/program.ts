// Parses the command line and runs one command. It never exits the process.

import { Command, CommanderError } from 'commander';
import { COMMANDS } from './commands/index.ts';
import type { CliContext, CliHost } from './host.ts';

/**
 * Runs the command line `args`, given without the name of the executable.
 * @returns the exit code: 0, 1 for wrong usage, or what the command set
 */
export async function runCli(args: readonly string[], host: CliHost): Promise<number> {
  let exitCode = 0;
  const context: CliContext = {
    ...host,
    setExitCode: (code) => {
      exitCode = code;
    },
  };
  const program = new Command('queen-ts')
    .description('A Raft-replicated message broker with one ordered stream per entity.')
    .version(host.version, '-v, --version', 'print the version')
    .configureOutput({ writeOut: host.writeOut, writeErr: host.writeError })
    .showHelpAfterError('Run with --help for usage.')
    .exitOverride();
  for (const addCommand of COMMANDS) addCommand(program, context);
  try {
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    throw error;
  }
  return exitCode;
}
