// Copies the type declarations that the public entry points reach into the published package. A
// declaration that refers to a package which users do not get fails the build.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative, sep } from 'node:path';

/** The specifier of an import or export statement, or of an `import()` type. */
const SPECIFIER = /(?<=^(?:import|export)\b[^\n]*\bfrom ['"]|\bimport\(['"])[^'"]+/gm;

/** Copies `entries`, and every declaration that they import, from one directory to another. */
export function copyDeclarations(job: {
  readonly from: string;
  readonly entries: readonly string[];
  readonly to: string;
  /** Packages that declarations may import, and the file that stands for each. */
  readonly packages: ReadonlyMap<string, string>;
}): void {
  // Iterating a Set also visits what is added meanwhile.
  const files = new Set(job.entries);
  for (const file of files) {
    const target = join(job.to, file);
    const text = readFileSync(join(job.from, file), 'utf8').replace(SPECIFIER, (specifier) => {
      if (specifier.startsWith('.')) {
        files.add(posix.join(posix.dirname(file), specifier.replace(/\.[jt]s$/, '.d.ts')));
        return specifier.replace(/\.ts$/, '.js');
      }
      // Examples in docstrings are indented, so only real imports get here.
      const replacement = job.packages.get(specifier);
      if (replacement === undefined) {
        throw new Error(`${file} is public and must not use types of ${specifier}`);
      }
      return relative(dirname(target), replacement).replaceAll(sep, '/');
    });
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, text);
  }
}
