// Parses the command line and runs one command. It never exits the process.

import { Command, CommanderError } from 'commander';
import { COMMANDS } from './commands/index.ts';
import { withLeadingOptionsLast } from './conventions/connection.ts';
import { describeFailure } from './conventions/exit.ts';
import { safeLines } from './conventions/text.ts';
import { NO_STREAMS } from './host.ts';
import type { CliContext, CliHost } from './host.ts';

/**
 * Runs the command line `args`, given without the name of the executable.
 * @returns the exit code: one of `EXIT`, or that of a broker which the command ran
 */
export async function runCli(args: readonly string[], host: CliHost): Promise<number> {
  let exitCode = 0;
  const context: CliContext = {
    ...NO_STREAMS,
    ...host,
    setExitCode: (code) => {
      exitCode = code;
    },
  };
  const program = new Command('queen-ts')
    .description('A Raft-replicated message broker with one ordered stream per entity.')
    .version(host.version, '-v, --version', 'print the version')
    .configureOutput({
      writeOut: host.writeOut,
      writeErr: host.writeError,
      outputError: (text, write) => write(safeLines(text)),
    })
    .showHelpAfterError('Run with --help for usage.')
    .exitOverride();
  for (const addCommand of COMMANDS) addCommand(program, context);
  try {
    await program.parseAsync(withLeadingOptionsLast(args), { from: 'user' });
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode;
    const failure = describeFailure(error);
    if (failure === undefined) throw error;
    host.writeError(`error: ${failure.message}\n`);
    return failure.exitCode;
  }
  return exitCode;
}
