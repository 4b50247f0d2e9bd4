// `queen-ts config`: named contexts, each a broker with its credentials. A token is never printed.

import { resolve } from 'node:path';
import type { Command } from 'commander';
import { parseUrls, readAuthorities } from '../conventions/connection.ts';
import {
  contextNamed,
  contextsPath,
  readContexts,
  writeContexts,
} from '../conventions/contexts.ts';
import type { Contexts } from '../conventions/contexts.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { Output, withOutput } from '../conventions/output.ts';
import type { OutputOptions } from '../conventions/output.ts';
import { parseName } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { readLines, sourceOf } from '../input/lines.ts';

interface ConfigOptions extends OutputOptions {
  readonly config?: string;
  readonly url?: string;
  readonly token?: string;
  readonly ca?: string;
}

/** The file, and the output of the command. */
interface Opened {
  readonly file: Contexts;
  readonly out: Output;
  readonly save: (file: Contexts, sentence: string) => void;
}

/** Adds the commands. */
export function addConfig(program: Command, context: CliContext): void {
  const config = program.command('config').description('manage named contexts');
  const command = (name: string, description: string, example: string): Command =>
    withExamples(withOutput(config.command(name)), [`queen-ts config ${name} ${example}`.trim()])
      .description(description)
      .option('--config <file>', 'file of the contexts (QUEEN_CONFIG)', parseName);

  command(
    'set-context',
    'add or change a context',
    'prod --url https://queen:6632 --token - < token',
  )
    .argument('<context>', 'its name; the first one becomes the current context', parseName)
    .option('--url <urls>', 'broker, or members with commas', parseName)
    .option('--token <jwt>', 'bearer token; - reads it from standard input, "" removes it')
    .option('--ca <file>', 'PEM certificates to trust; "" removes them')
    .action((name: string, options: ConfigOptions) => setContext(context, name, options));

  command('use-context', 'make a context the current one', 'prod')
    .argument('<context>', 'its name')
    .action((name: string, options: ConfigOptions) => {
      const { file, save } = open(context, options);
      save({ ...file, current: contextNamed(file, name).name }, `Now using context ${name}.`);
    });

  command('get-contexts', 'list the contexts', '').action((options: ConfigOptions) => {
    const { file, out } = open(context, options);
    const rows = file.contexts.map(({ token, ...rest }) => ({
      ...rest,
      hasToken: token !== undefined,
      current: rest.name === file.current,
    }));
    out.list(
      rows,
      [
        { header: 'CONTEXT', value: (row) => row.name },
        { header: 'CURRENT', value: (row) => (row.current ? '*' : '') },
        { header: 'URL', value: (row) => row.url },
        { header: 'TOKEN', value: (row) => (row.hasToken ? 'set' : '') },
        { header: 'CA', value: (row) => row.ca },
      ],
      'No contexts.',
    );
  });

  command('current-context', 'print the name of the current context', '').action(
    (options: ConfigOptions) => {
      const { file, out } = open(context, options);
      const current = context.env['QUEEN_CONTEXT'] || file.current;
      if (current === undefined) throw new CliError('there is no current context', EXIT.NOTHING);
      out.result({ current }, current);
    },
  );

  command('delete-context', 'forget a context', 'prod')
    .argument('<context>', 'its name')
    .action((name: string, options: ConfigOptions) => {
      const { file, save } = open(context, options);
      const deleted = contextNamed(file, name);
      const contexts = file.contexts.filter((it) => it !== deleted);
      save(
        { current: file.current === name ? undefined : file.current, contexts },
        `Deleted context ${name}.`,
      );
    });
}

function open(context: CliContext, options: ConfigOptions): Opened {
  const path = contextsPath(context.env, options.config);
  const out = new Output(context, options);
  const save = (file: Contexts, sentence: string): void => {
    writeContexts(path, file);
    out.result({ path, current: file.current ?? null }, sentence);
  };
  return { file: readContexts(path), out, save };
}

async function setContext(
  context: CliContext,
  name: string,
  options: ConfigOptions,
): Promise<void> {
  const { file, save } = open(context, options);
  const old = file.contexts.find((it) => it.name === name);
  const url = options.url === undefined ? old?.url : parseUrls(options.url).join(',');
  if (url === undefined) throw new CliError('a new context needs --url');
  const token = options.token === '-' ? await readToken(context) : (options.token ?? old?.token);
  if (options.ca) readAuthorities(options.ca);
  const ca = options.ca ? resolve(options.ca) : (options.ca ?? old?.ca);
  const changed = { name, url, token: token?.trim() || undefined, ca: ca || undefined };
  const contexts = old
    ? file.contexts.map((it) => (it === old ? changed : it))
    : [...file.contexts, changed];
  const current = file.contexts.length === 0 ? name : file.current;
  save(
    { current, contexts },
    `Saved context ${name}${current === name ? ', the current one' : ''}.`,
  );
}

async function readToken(context: CliContext): Promise<string> {
  for await (const lines of readLines(sourceOf(context, '-'))) {
    const line = lines.find(({ text }) => text.trim() !== '');
    if (line !== undefined) return line.text;
  }
  throw new CliError('standard input holds no token');
}
