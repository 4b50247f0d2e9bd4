// Collects the licenses of the libraries that are bundled into the published package.

import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { packageNameOf } from './dependencies.ts';

const NODE_MODULES = '/node_modules/';

/** Returns the license text of every library that one of the bundled `modules` (paths) belongs to. */
export function thirdPartyLicenses(modules: readonly string[]): string {
  const directories = new Map<string, string>();
  for (const path of modules.map((module) => module.replaceAll(sep, '/'))) {
    const position = path.lastIndexOf(NODE_MODULES);
    if (position === -1) continue;
    const start = position + NODE_MODULES.length;
    const name = packageNameOf(path.slice(start));
    directories.set(name, path.slice(0, start) + name);
  }
  const sections = [...directories].map(([name, directory]) => {
    const file = readdirSync(directory).find((entry) => /^licen[cs]e/i.test(entry));
    if (file === undefined) throw new Error(`${name} is bundled, but has no license file`);
    return `## ${name}\n\n${readFileSync(join(directory, file), 'utf8').trim()}\n`;
  });
  return sections.toSorted().join('\n');
}
