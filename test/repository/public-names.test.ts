// A name that a public entry point exports at a release can never be removed, so each new one is a decision.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { CURRENT, recordingsOf, RELEASES } from '../upgrade/releases.ts';
import { exportsOf } from '../upgrade/surface/exports.ts';

/** The public names that the next release adds, by entry point. */
const ADDED: Record<string, string[]> = {};

const ENTRY_POINTS = [
  // The console exports a page, and only the server uses the Kafka package.
  ...readdirSync(join(CURRENT, 'packages')).filter((name) => !['console', 'kafka'].includes(name)),
  'server/embed',
  'server/test-broker',
];

const released = JSON.parse(
  readFileSync(join(recordingsOf(RELEASES.at(-1)!), 'surface.json'), 'utf8'),
);

it.each(ENTRY_POINTS)('@queen-ts/%s exports only released and listed names', (entry) => {
  const [name, file = 'index'] = entry.split('/');
  const source = readFileSync(join(CURRENT, 'packages', name!, 'src', `${file}.ts`), 'utf8');
  const expected = [...released[`@queen-ts/${entry} exports`], ...(ADDED[entry] ?? [])];
  expect(
    new Set(exportsOf(source).map((exported) => exported.name)),
    'Export a new name from src/internal.ts, or list it in ADDED if it is meant for users',
  ).toEqual(new Set(expected));
});
