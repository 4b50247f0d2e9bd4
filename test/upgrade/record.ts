// `npm run record:release -- --commit <commit>`: builds a release, and records its routes, its settings and data
// directories written by it. Existing recordings stand for data in the field and are never replaced.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readToolOptions } from '@queen-ts/bench/tool-options';
import { setUpRelease } from './build-release.ts';
import { SIZES } from './frozen/deployment.ts';
import { freeze } from './frozen/freeze.ts';
import { freezeMigration } from './frozen/migration/directories.ts';
import { clusterVersionOf, LAST_WITH_OLD_WRITERS, recordingsOf, RELEASES } from './releases.ts';
import { readSurface } from './surface/surface.ts';

const commit = readToolOptions(
  'npm run record:release -- --commit <commit>',
  {
    commit: {
      type: 'string',
      what: `a released commit: ${RELEASES.join(', ')}`,
    },
  },
  ({ commit: named = '' }) => {
    if (RELEASES.includes(named)) return named;
    throw new Error(`--commit must be listed in test/upgrade/releases.ts: ${RELEASES.join(', ')}`);
  },
);
const checkout = await setUpRelease(commit);
const folder = recordingsOf(commit);
mkdirSync(folder, { recursive: true });

await record('surface', sortedSurface);
for (const [name, size] of SIZES) {
  await record(name, () =>
    freeze({ checkout, size, clusterVersion: clusterVersionOf(commit) }, join(folder, name)),
  );
}
if (commit === LAST_WITH_OLD_WRITERS)
  await record('migration', () => freezeMigration(checkout, join(folder, 'migration')));

async function sortedSurface(): Promise<object> {
  const places = Object.entries(readSurface(checkout)).filter(([, names]) => names.length > 0);
  return Object.fromEntries(places.map(([place, names]) => [place, [...new Set(names)].sort()]));
}

async function record(name: string, produce: () => Promise<object>): Promise<void> {
  const file = join(folder, `${name}.json`);
  const exists = existsSync(file);
  if (!exists) writeFileSync(file, format(await produce()));
  process.stdout.write(`${exists ? 'kept' : 'recorded'} ${commit}/${name}.json\n`);
}

/** JSON with one line for each member, and for each object in a member's list. */
function format(value: object): string {
  const members = Object.entries(value).map(([key, member]: [string, unknown]) => {
    const text =
      Array.isArray(member) && typeof member[0] === 'object'
        ? `[\n${member.map((element) => JSON.stringify(element)).join(',\n')}\n]`
        : JSON.stringify(member);
    return `${JSON.stringify(key)}: ${text}`;
  });
  return `{\n${members.join(',\n')}\n}\n`;
}
