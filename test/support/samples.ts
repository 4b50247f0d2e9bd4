// Finds the examples of a Markdown page and runs them as they are written.
// docs/internals/conventions.md ("Write a guide") has the rules for the blocks.

import { execFile } from 'node:child_process';
import type { ExecFileException } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { INHERITED_ENVIRONMENT } from '@queen-ts/bench/launcher';

const RUN_DEADLINE_MS = 60_000;
const ADDRESS = 'localhost:6632';
/** The address of the Kafka port in a page's program. */
export const KAFKA_ADDRESS = 'localhost:9092';
const CACHE = { NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] };

const PLACEHOLDERS = {
  LEASE_ID: /"leaseId":"([^"]+)"/,
  PARTITION_ID: /"partitionId":"([^"]+)"/,
  RECEIPT: /"receipt":"([^"]+)"/,
  MESSAGE_ID: /"id":"([^"]+)"/,
};

const sourceUrl = (path: string): string =>
  pathToFileURL(join(import.meta.dirname, '..', '..', 'packages', path)).href;

const ENTRIES = {
  kafkajs: import.meta.resolve('kafkajs'),
  pg: import.meta.resolve('pg'),
  'queen-ts': sourceUrl('client/src/node.ts'),
  'queen-ts/embed': sourceUrl('server/src/embed.ts'),
  'queen-ts/outbox': sourceUrl('client/src/outbox/index.ts'),
  'queen-ts/testing': sourceUrl('server/src/test-broker.ts'),
};

/** The command line from source. The checkout's executable would start a build. */
const CLI = `
  import { processStreams, runCli } from '${sourceUrl('cli/src/index.ts')}';
  const runBroker = () => Promise.reject(new Error('an example must use the running broker'));
  const host = { ...processStreams(process), version: '0.0.0', env: process.env, runBroker };
  process.exitCode = await runCli(process.argv.slice(1), host);`;
const SHELL_SETUP = `queen-ts() { "$NODE" --conditions=source --input-type=module -e "$CLI" -- "$@"; }
npx() { "$@"; }`;
/** Where a page shows no output, an exit code or an HTTP error status still fails the example. */
const FAIL_ON_ERROR = 'set -eo pipefail; curl() { command curl --fail-with-body "$@"; }';

/** A fenced block at any indentation, with the comment before it that exempts it. */
const BLOCK = /^(<!-- not run: \S.* -->\n+)?([ >]*)(`{3,}|~{3,})(.*)\n([^]*?)^\2\3$/gm;

/** A `bash` block, and the output that the page shows for it. */
export interface ShellExample {
  readonly commands: string;
  shown: string | undefined;
}

/** The runnable blocks of a page. */
export interface Examples {
  readonly shell: readonly ShellExample[];
  /** The `ts` and `js` blocks, joined. Empty if there are none. */
  readonly program: string;
  /** The `python` blocks, joined, which the program must run as `worker.py`. Empty if there are none. */
  readonly python: string;
}

/** An empty broker, and an empty folder for the files that examples write. */
export interface Place {
  readonly url: string;
  readonly kafkaAddress?: string | undefined;
  readonly folder: string;
  readonly database?: string | undefined;
}

/** Returns the examples of a page. Throws for a block that is neither checked nor marked. */
export function examplesOf(markdown: string): Examples {
  const shell: ShellExample[] = [];
  let program = '';
  let python = '';
  let previous: string | undefined;
  for (const match of markdown.replaceAll(/^ +<!--/gm, '<!--').matchAll(BLOCK)) {
    const [, exemption, indent = '', , language, body = ''] = match;
    const code = body.replaceAll(new RegExp(`^${indent}`, 'gm'), '');
    const last = shell.at(-1);
    if (exemption !== undefined) {
      previous = undefined;
      continue;
    }
    if (language === 'bash') shell.push({ commands: code, shown: undefined });
    else if (language === 'text' && previous === 'bash' && last) last.shown = code;
    else if (language === 'ts' || language === 'js') program += code;
    else if (language === 'python') python += code;
    else if (language === 'json') JSON.parse(code);
    else {
      throw new Error(
        `No test runs this "${language}" block. Make it "bash" or "ts", or put "<!-- not run: REASON -->" before it:\n${code}`,
      );
    }
    previous = language;
  }
  if (python !== '' && !program.includes("'worker.py'"))
    throw new Error(
      `No test runs this "python" block. Let the program run 'worker.py':\n${python}`,
    );
  return { shell, program, python };
}

/** Writes the Python of a page to the folder in which its program runs. */
export function savePython(python: string, { url, folder }: Place): void {
  writeFileSync(join(folder, 'worker.py'), python.replaceAll(ADDRESS, new URL(url).host));
}

/** Runs the shell examples in order, and yields what each printed and the pattern that it must match. */
export async function* runShellExamples(
  examples: readonly ShellExample[],
  { url, folder, database }: Place,
) {
  const values = new Map([[ADDRESS, new URL(url).host]]);
  const env = {
    ...CACHE,
    ...INHERITED_ENVIRONMENT,
    HOME: folder,
    QUEEN_URL: url,
    DATABASE_URL: database,
    NODE: process.execPath,
    CLI,
  };
  for (const example of examples) {
    let { commands } = example;
    for (const [name, value] of values) commands = commands.replaceAll(name, value);
    const script = [SHELL_SETUP, example.shown === undefined ? FAIL_ON_ERROR : '', commands];
    const running = promisify(execFile)('bash', ['--norc', '-c', script.join('\n')], {
      cwd: folder,
      env,
      timeout: RUN_DEADLINE_MS,
    });
    running.child.stdin?.end();
    const { stdout } = await running;
    for (const [name, pattern] of Object.entries(PLACEHOLDERS)) {
      const [, value] = pattern.exec(stdout) ?? [];
      if (value !== undefined) values.set(name, value);
    }
    yield { commands, printed: joined(stdout), expected: patternOf(example.shown ?? '…') };
  }
}

/**
 * Runs a page's program, and returns the lines that it printed and those of its `// →` comments.
 * A program that ends in a worker never exits: with `interrupt`, it gets Ctrl-C after its last line.
 */
export async function runProgram(source: string, place: Place, interrupt: boolean) {
  const { url, folder, kafkaAddress = KAFKA_ADDRESS } = place;
  const expected = [...source.matchAll(/\/\/ → (.*)$/gm)].map(([, line]) => line);
  let program = source
    .replaceAll(ADDRESS, new URL(url).host)
    .replaceAll(KAFKA_ADDRESS, kafkaAddress);
  for (const [name, entry] of Object.entries(ENTRIES)) {
    program = program.replaceAll(`from '${name}'`, `from '${entry}'`);
  }
  const env = { ...INHERITED_ENVIRONMENT, NO_COLOR: '1', DATABASE_URL: place.database };
  const running = promisify(execFile)(
    process.execPath,
    ['--conditions=source', '--input-type=module-typescript', '--eval', program],
    { cwd: folder, env, timeout: RUN_DEADLINE_MS, killSignal: 'SIGKILL' },
  );
  let output = '';
  const printed = (): string[] => output.split('\n').slice(0, -1);
  running.child.stdout?.on('data', (chunk: string) => {
    output += chunk;
    if (interrupt && printed().length === expected.length) running.child.kill('SIGINT');
  });
  await running.catch((error: ExecFileException) => {
    if (error.signal !== 'SIGINT') throw error;
  });
  return { printed: printed(), expected };
}

function joined(text: string): string {
  return text.replaceAll(/\n\s*/g, '').trim();
}

function patternOf(shown: string): RegExp {
  const parts = joined(shown)
    .split('…')
    .map((part) => part.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`));
  return new RegExp(`^${parts.join('.*')}$`);
}
