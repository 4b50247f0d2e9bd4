// Examples and lists of terms in the help of a command.

import type { Command } from 'commander';

/** Shows `examples`, one command line each, below the options. */
export function withExamples(command: Command, examples: readonly string[]): Command {
  const lines = examples.map((example) => `  ${example}`);
  return command.addHelpText('after', `\nExamples:\n${lines.join('\n')}`);
}

/** Shows a list of terms and their meanings below the options, in the layout of the options. */
export function withTerms(
  command: Command,
  title: string,
  terms: readonly (readonly [term: string, text: string])[],
): Command {
  return command.addHelpText('after', () => {
    const help = command.createHelp();
    const width = Math.max(...terms.map(([term]) => term.length));
    const lines = terms.map(([term, text]) => help.formatItem(term, width, text, help));
    return `\n${title}:\n${lines.join('\n')}`;
  });
}
