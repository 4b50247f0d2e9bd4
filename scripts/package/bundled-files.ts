// Leaves files of bundled dependencies out of the package. npm applies the root's `files` only to the
// root, and packs a bundled dependency by the `files` of its own manifest, so the exclusions go there.

import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** LevelDB's sources stay, because a platform without a binary compiles them. */
const LEFT_OUT = {
  'abstract-level': ['test'],
  'level-supports': ['test'],
  'classic-level': [
    'prebuilds/android-*',
    'prebuilds/linux-arm',
    'prebuilds/win32-ia32',
    'deps/**/*_test.{c,cc}',
    'deps/**/*_bench.cc',
  ],
};

/** Changes the manifests in `modules`, which affects nothing but `npm pack`. */
export function excludeBundledFiles(modules: string): void {
  for (const [name, patterns] of Object.entries(LEFT_OUT)) {
    const path = join(modules, name, 'package.json');
    const manifest = JSON.parse(readFileSync(path, 'utf8')) as { files?: string[] };
    const kept = (manifest.files ?? ['**']).filter((it) => !it.startsWith('!'));
    manifest.files = [...kept, ...patterns.map((it) => `!${it}`)];
    // The rename changes the folder's time. Otherwise npm would use its cached manifest, which has no `files`.
    writeFileSync(`${path}.new`, `${JSON.stringify(manifest, undefined, 2)}\n`);
    renameSync(`${path}.new`, path);
  }
}
