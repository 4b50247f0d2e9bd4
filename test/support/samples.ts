// Runs the examples of Markdown pages as they are written.
// A `bash` block that names localhost:6632 is run; a `text` block right after it is its output, in
// which `…` matches anything and line breaks are ignored. LEASE_ID, PARTITION_ID, RECEIPT and
// MESSAGE_ID stand for the first such value in the latest response that had one.
// The `ts` blocks of a page are one program, whose `// →` comments are the lines that it prints.

import { execFile } from 'node:child_process';
import type { ExecFileException } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

const ROOT = join(import.meta.dirname, '..', '..');
const SDK_ENTRY = join(ROOT, 'packages', 'client', 'src', 'node.ts');
const RUN_DEADLINE_MS = 60_000;
const ADDRESS = 'localhost:6632';

const PLACEHOLDERS = {
  LEASE_ID: /"leaseId":"([^"]+)"/,
  PARTITION_ID: /"partitionId":"([^"]+)"/,
  RECEIPT: /"receipt":"([^"]+)"/,
  MESSAGE_ID: /"id":"([^"]+)"/,
};

/** The Markdown files of a folder of the repository. */
export function pagesIn(folder: string): string[] {
  return readdirSync(join(ROOT, folder))
    .filter((name) => name.endsWith('.md'))
    .map((name) => `${folder}/${name}`);
}

/** A fenced block of a page. */
export interface CodeBlock {
  readonly language: string;
  readonly code: string;
}

/** The fenced blocks of a page of the repository, in order. */
export function codeBlocks(page: string): CodeBlock[] {
  const text = readFileSync(join(ROOT, page), 'utf8');
  const blocks = text.matchAll(/^```(\w*)\n([\s\S]*?)^```$/gm);
  return [...blocks].map(([, language = '', code = '']) => ({ language, code }));
}

/** Runs the curl examples in order against the broker at `url`. */
export async function runCurlExamples(blocks: readonly CodeBlock[], url: string) {
  const values = new Map([[ADDRESS, new URL(url).host]]);
  const results = [];
  for (const [position, { language, code }] of blocks.entries()) {
    if (language !== 'bash' || !code.includes(ADDRESS)) continue;
    let commands = code;
    for (const [name, value] of values) commands = commands.replaceAll(name, value);
    const next = blocks[position + 1];
    const shown = next?.language === 'text' ? next.code : undefined;
    // Where the page shows no output, an HTTP error status still fails the example.
    const script = `set -e; curl() { command curl --fail-with-body "$@"; }\n${commands}`;
    const { stdout } = await promisify(execFile)('bash', ['-c', shown ? commands : script], {
      timeout: RUN_DEADLINE_MS,
    });
    for (const [name, pattern] of Object.entries(PLACEHOLDERS)) {
      const [, value] = pattern.exec(stdout) ?? [];
      if (value !== undefined) values.set(name, value);
    }
    results.push({ commands, printed: joined(stdout), expected: patternOf(shown ?? '…') });
  }
  return results;
}

/**
 * Runs the TypeScript examples as one program against the broker at `url`. A program whose last
 * statement is a worker never ends by itself: with `interrupt`, it gets Ctrl-C after its last line.
 */
export async function runSdkExamples(
  blocks: readonly CodeBlock[],
  url: string,
  interrupt: boolean,
) {
  const source = blocks.flatMap(({ language, code }) => (language === 'ts' ? [code] : [])).join('');
  const expected = [...source.matchAll(/\/\/ → (.*)$/gm)].map(([, line]) => line);
  const program = source
    .replaceAll(ADDRESS, new URL(url).host)
    .replaceAll("from 'queen-ts'", `from '${pathToFileURL(SDK_ENTRY).href}'`);
  const running = promisify(execFile)(
    process.execPath,
    ['--input-type=module-typescript', '--eval', program],
    { timeout: RUN_DEADLINE_MS, killSignal: 'SIGKILL', env: { NO_COLOR: '1' } },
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
