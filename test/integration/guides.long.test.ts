// Runs the examples of the README, the tutorial, the guides and the reference, and compares the output that they show.

import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startBroker } from '@queen-ts/server/embed';
import { describe, expect, it, onTestFinished } from 'vitest';
import { usePostgres, USES_POSTGRES } from '../support/postgres.ts';
import { usesPython } from '../support/python.ts';
import {
  examplesOf,
  KAFKA_ADDRESS,
  runProgram,
  runShellExamples,
  savePython,
} from '../support/samples.ts';

const ROOT = join(import.meta.dirname, '..', '..');
/** The blocks of these pages are fragments, which do not run by themselves. */
const FRAGMENTS = 'docs/reference/{binary-forms,cli,errors,input,sdk,wire-contract}.md';
const PAGES = globSync(['README.md', 'docs/tutorial.md', 'docs/{guides,reference}/**/*.md'], {
  cwd: ROOT,
  exclude: [FRAGMENTS],
})
  .filter(
    (page) => !page.includes('reference') || readFileSync(join(ROOT, page), 'utf8').includes('```'),
  )
  .toSorted();

const postgres = usePostgres();
const needsDatabase = (markdown: string) => markdown.includes('DATABASE_URL');

/** The shell examples and the program each start on an empty broker, as strict as `queen-ts dev`. */
async function emptyPlace(markdown: string, hasKafka = false) {
  const folder = mkdtempSync(join(tmpdir(), 'queen-ts-guide-'));
  const kafka = hasKafka && { QUEEN_KAFKA_EMBEDDED: true, QUEEN_KAFKA_GROUP_JOIN_DELAY_MS: 0 };
  const env = { QUEEN_STRICT: 'true', QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32), ...kafka };
  const broker = await startBroker({ dir: join(folder, 'broker'), env });
  onTestFinished(async () => {
    await broker.close();
    rmSync(folder, { recursive: true });
  });
  const database = needsDatabase(markdown) ? await (await postgres()).database() : undefined;
  return { url: broker.url, kafkaAddress: broker.kafkaAddress, folder, database };
}

async function expectShownOutput(markdown, interrupt = false) {
  const { shell, program, python } = examplesOf(markdown);
  expect(shell.length + program.length, 'the page has an example').toBeGreaterThan(0);
  for await (const { commands, printed, expected } of runShellExamples(
    shell,
    await emptyPlace(markdown),
  )) {
    expect(printed, commands).toMatch(expected);
  }
  if (program === '') return;
  const place = await emptyPlace(markdown, program.includes(KAFKA_ADDRESS));
  if (python !== '') savePython(python, place);
  const { printed, expected } = await runProgram(program, place, interrupt);
  expect(printed).toEqual(expected);
}

it.for(PAGES)('%s: the examples print what the page shows', (page, { skip }) => {
  const markdown = readFileSync(join(ROOT, page), 'utf8');
  skip(needsDatabase(markdown) && !USES_POSTGRES);
  skip(markdown.includes('from queen_ts') && !usesPython());
  return expectShownOutput(markdown, page === 'README.md');
});

describe('a page', () => {
  const block = (language, code) => `\`\`\`${language}\n${code}\n\`\`\`\n\n`;
  const good = block('bash', 'true');

  it.each([
    ['another language', block('sh', 'true'), /No test runs/],
    ['no language', block('', 'true'), /No test runs/],
    ['a title after the language', block('ts title=a.ts', '1'), /No test runs/],
    ['output of no command', block('ts', '1') + block('text', '1'), /No test runs/],
    ['an exemption without a reason', `<!-- not run: -->\n${block('sh', 'true')}`, /No test runs/],
    ['Python that nothing runs', block('python', 'pass'), /No test runs/],
    ['invalid JSON', block('json', '{'), /JSON/],
    ['a failing block in a list', '1. Run:\n\n   ```bash\n   exit 3\n   ```\n', /exit 3/],
    ['an HTTP error', block('bash', 'curl -s localhost:6632/api/v1/none'), /Command failed/],
    ['other output', block('bash', 'echo 1') + block('text', '2'), /to match/],
    ['another printed line', block('js', 'console.log(1); // → 2'), /to deeply equal/],
  ])('fails with %s', async (_, markdown, reason) => {
    await expect(expectShownOutput(good + markdown)).rejects.toThrow(reason);
  });

  it('may use the command line, and exempt a block with a reason', () =>
    expectShownOutput(
      `<!-- not run: needs a cluster -->\n\n${block('bash', 'false')}` +
        block('bash', `echo '{"n":1}' | npx queen-ts push jobs -o json`) +
        block('text', '…"queued"…'),
    ));
});
