// The files that `npm run openapi` writes and git keeps: the SDK's response types and the lists of queue options.

import { Validator } from '@seriousme/openapi-schema-validator';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { buildDocument } from '@queen-ts/server';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { generateFiles } from './openapi/generated-files.ts';
import { Types } from './openapi/typescript.ts';

it('the document is valid OpenAPI 3.1, and its schemas are valid JSON Schema', async () => {
  const document = JSON.parse(JSON.stringify(buildDocument()));
  expect(await new Validator().validate(document)).toEqual({ valid: true });
  const ajv = new Ajv2020();
  for (const [name, schema] of Object.entries(document.components.schemas))
    expect.soft(ajv.validateSchema(schema) || ajv.errors, name).toBe(true);
});

it('the generated files are current: `npm run openapi` writes them', async () => {
  for (const [path, text] of await generateFiles()) {
    // Git may check files out with CRLF.
    expect.soft(readFileSync(path, 'utf8').replaceAll('\r\n', '\n'), path).toBe(text);
  }
});

it('.gitattributes marks the files that are generated whole', async () => {
  const root = join(import.meta.dirname, '../..');
  const lines = readFileSync(join(root, '.gitattributes'), 'utf8');
  const marked = [...lines.matchAll(/^(\S+) linguist-generated/gm)].map(([, it]) => join(root, it));
  const generated = [...(await generateFiles()).keys()].filter((path) => !path.endsWith('.md'));
  expect(marked).toEqual(expect.arrayContaining(generated));
});

it.each([
  [{ Gone: {} }, 'the OpenAPI document has no schema Gone'],
  [{ Caller: { omit: ['pushLimits.gone'] } }, 'the schema of Caller has no field pushLimits.gone'],
])('refuses to generate the types %j', (types, message) => {
  expect(() => new Types(buildDocument().components.schemas, types).declarations()).toThrow(
    message,
  );
});
