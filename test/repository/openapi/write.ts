// `npm run openapi`: writes docs/openapi.json, the SDK's response types, and what follows from the table of queue options.

import { writeFileSync } from 'node:fs';
import { generateFiles } from './generated-files.ts';

for (const [path, text] of await generateFiles()) writeFileSync(path, text);
