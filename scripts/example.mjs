// `npm run example -- <name>`: prepares the checkout, then runs examples/<name>.ts.

import { readdirSync } from 'node:fs';
import { prepareAndRun } from './prepare.mjs';

const names = readdirSync(new URL('../examples', import.meta.url), { recursive: true })
  .map((file) => file.replaceAll('\\', '/'))
  // A folder is run through its main.ts, its worker.ts or its tests.
  .filter((file) => /^[^/]+\.ts$|\/(main|worker)\.ts$|-test\.ts$/.test(file))
  .map((file) => file.slice(0, -'.ts'.length));
const [name, ...rest] = process.argv.slice(2);

if (names.includes(name) && rest.length === 0) {
  const imports = ['--conditions=source', '--import', './scripts/example-imports.mjs'];
  await prepareAndRun([...imports, `examples/${name}.ts`]);
} else {
  console.error(`usage: npm run example -- <${names.join(' | ')}>`);
  process.exitCode = 1;
}
