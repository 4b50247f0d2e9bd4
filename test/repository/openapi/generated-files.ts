// The files that `npm run openapi` derives from the broker's code, for readers that cannot import it.

import { buildDocument } from '@queen-ts/server';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { format, resolveConfig } from 'prettier';
import { renderBodySchemas } from './body-schemas.ts';
import { renderDefaults, renderReference, renderTable } from './queue-options.ts';
import { renderAlsoInQuery, renderRouteTypes } from './routes.ts';

const ROOT = join(import.meta.dirname, '../../..');
const REFERENCE = join(ROOT, 'docs/reference/queue-options.md');
const NOTICE = '`npm run openapi` generates this file: do not edit it.';

/** The text of each file, by its absolute path. */
export async function generateFiles(): Promise<Map<string, string>> {
  const document = buildDocument();
  const reference = readFileSync(REFERENCE, 'utf8').replaceAll('\r\n', '\n');
  return new Map([
    await sourceFile(
      'client/src/admin/responses.ts',
      'The routes and their bodies, as the OpenAPI document describes them. Times are ISO strings.',
      renderRouteTypes(document),
    ),
    await sourceFile(
      'client/src/http/also-in-query.ts',
      'By a parameter of a path with the word before it, the query parameter for a name that the path cannot hold.',
      renderAlsoInQuery(document),
    ),
    await sourceFile(
      'client/src/queue/queue-defaults.ts',
      "The broker's defaults for the options of a configured queue.",
      renderDefaults(),
    ),
    await sourceFile(
      'client/src/queue/option-table.ts',
      'The options of a queue but its labels, for the command line and the console.',
      renderTable(),
    ),
    await sourceFile(
      'cli/src/configuration/body-schemas.ts',
      'The JSON Schemas of the bodies that `apply` sends, with the keywords by which it reads a file.',
      renderBodySchemas(document),
    ),
    await formatted(REFERENCE, renderReference(reference)),
  ]);
}

function sourceFile(name: string, head: string, code: string): Promise<[string, string]> {
  return formatted(join(ROOT, 'packages', name), `// ${head}\n// ${NOTICE}\n\n${code}`);
}

async function formatted(filepath: string, text: string): Promise<[string, string]> {
  return [filepath, await format(text, { ...(await resolveConfig(filepath)), filepath })];
}
