// `npm run openapi`: writes the SDK's response types and what follows from the table of queue options.
// It also writes docs/openapi.json for tools that want a file. Git ignores that, and no test reads it.

import { buildDocument } from '@queen-ts/server';
import { writeFileSync } from 'node:fs';
import { generateFiles } from './generated-files.ts';

for (const [path, text] of await generateFiles()) writeFileSync(path, text);
const document = `${JSON.stringify(buildDocument(), undefined, 2)}\n`;
writeFileSync(new URL('../../../docs/openapi.json', import.meta.url), document);
