// Parses the command line and runs one command. It never exits the process.

import { Command, CommanderError } from 'commander';
import { COMMANDS } from './commands/index.ts';
import { withLeadingOptionsLast } from './conventions/connection.ts';
import { describeFailure, EXIT } from './conventions/exit.ts';
import { withExamples } from './conventions/help.ts';
import { refuseRepeats } from './conventions/repeats.ts';
import { safeLines, safeText } from './conventions/text.ts';
import { NO_STREAMS } from './host.ts';
import type { CliContext, CliHost } from './host.ts';

const EXAMPLES = [
  'queen-ts dev',
  `queen-ts push orders --data '{"id":1}'`,
  'queen-ts pop orders --group billing --ack',
  'queen-ts doctor --url https://queen.example.com:6632',
];

/**
 * Runs the command line `args`, given without the name of the executable.
 * @returns the exit code: one of `EXIT`, or that of a broker which the command ran
 */
export async function runCli(args: readonly string[], host: CliHost): Promise<number> {
  const exitCode = await runCommand(args, host);
  await host.drainOut?.();
  const failure = host.outputFailure?.();
  if (failure === undefined) return exitCode;
  host.writeError(`error: the output is incomplete: ${safeText(failure.message)}\n`);
  return EXIT.USAGE;
}

async function runCommand(args: readonly string[], host: CliHost): Promise<number> {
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
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .showHelpAfterError('Run with --help for usage.')
    .exitOverride();
  for (const [heading, commands] of Object.entries(COMMANDS)) {
    program.commandsGroup(heading);
    for (const addCommand of commands) addCommand(program, context);
  }
  refuseRepeats(program);
  for (const parent of program.commands.filter(({ commands }) => commands.length > 0)) {
    const names = parent.commands.map((command) => command.name()).join(', ');
    parent.showHelpAfterError(
      `The commands of ${parent.name()} are ${names}. Run with --help for usage.`,
    );
  }
  withExamples(program.helpCommand(true), EXAMPLES);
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
