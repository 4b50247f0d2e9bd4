// Examples in the help of a command.

import type { Command } from 'commander';

/** Shows `examples`, one command line each, below the options. */
export function withExamples(command: Command, examples: readonly string[]): Command {
  const lines = examples.map((example) => `  ${example}`);
  return command.addHelpText('after', `\nExamples:\n${lines.join('\n')}`);
}
