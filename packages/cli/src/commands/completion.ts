// `queen-ts completion`: a script for the shell. The script asks this command for candidates, so it never
// goes out of date.

import { Argument, Option } from 'commander';
import type { Command } from 'commander';
import { candidatesFor } from '../conventions/candidates.ts';
import { withExamples } from '../conventions/help.ts';
import type { CliContext } from '../host.ts';

// Bash replaces only what follows the last of COMP_WORDBREAKS, such as ":" and "=".
const BASH = `_queen_ts() {
  local line=\${COMP_LINE:0:COMP_POINT} word
  COMPREPLY=()
  while IFS= read -r word; do
    [[ $line == *[:=]"$2" ]] && word=\${word##*[:=]}
    printf -v word %q "$word"
    COMPREPLY+=("$word")
  done < <("$1" completion bash --line="$line" 2>/dev/null)
}
complete -o default -F _queen_ts queen-ts
`;

const ZSH = `_queen_ts() {
  local -a candidates
  candidates=(\${(f)"$(\${words[1]} completion zsh --line="\${words[1,CURRENT]}" 2>/dev/null)"})
  if (( $#candidates )); then compadd -a candidates; else _files; fi
}
compdef _queen_ts queen-ts
`;

const FISH = `complete -c queen-ts -f -a '(queen-ts completion fish --line=(commandline -cp) 2>/dev/null | string match -r .+; or __fish_complete_path (commandline -ct))'
`;

const SCRIPTS = { bash: BASH, zsh: ZSH, fish: FISH };

/** Adds the command. */
export function addCompletion(program: Command, context: CliContext): void {
  const command = program
    .command('completion')
    .description('print a script that completes commands, options, queues and groups')
    .addArgument(new Argument('<shell>', 'your shell').choices(Object.keys(SCRIPTS)))
    .addOption(new Option('--line <text>', 'print the candidates for a command line').hideHelp())
    .action(async (shell: keyof typeof SCRIPTS, { line }: { line?: string }) => {
      if (line === undefined) return context.writeOut(SCRIPTS[shell]);
      const candidates = await candidatesFor(program, context, line);
      context.writeOut(candidates.map((candidate) => `${candidate}\n`).join(''));
    });
  withExamples(command, [
    'source <(queen-ts completion bash)    # in ~/.bashrc',
    'source <(queen-ts completion zsh)     # in ~/.zshrc, after compinit',
    'queen-ts completion fish | source     # in config.fish',
  ]);
}
