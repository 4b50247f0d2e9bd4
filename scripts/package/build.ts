// Builds `dist/` at the root, the content of the published package: the SDK's modules,
// the console, bundles of the broker, the embedded broker, the test broker and the commands, and a
// CommonJS copy of the four entries (ADR 0026). The workspaces must be built already. Prints nothing on
// standard output, which belongs to `npm pack`.

import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'rolldown';
import type { OutputChunk } from 'rolldown';
import { minifySync } from 'rolldown/utils';
import { constantBindings } from '../../packages/server/build/constant-bindings.ts';
import { plainFields } from '../../packages/server/build/plain-fields.ts';
import { BUNDLE_OPTIONS, chunkNameOf } from '../../packages/server/rolldown.config.ts';
import { excludeBundledFiles } from './bundled-files.ts';
import { copyDeclarations } from './declarations.ts';
import { dependencyProblems } from './dependencies.ts';
import type { Manifest } from './dependencies.ts';
import { thirdPartyLicenses } from './licenses.ts';

const ROOT = dirname(dirname(import.meta.dirname));
const DIST = join(ROOT, 'dist');
const CONSOLE = join(ROOT, 'packages/console/dist');
const CLIENT = '@queen-ts/client';
const OUTBOX = '@queen-ts/client/outbox';
const MINIFIED_LIBRARIES = /node_modules[\\/](@aws-sdk|yaml|csv-parse)[\\/]/;
const IN_PROCESS_ENTRIES = {
  embed: 'packages/server/src/embed.ts',
  testing: 'packages/server/src/test-broker.ts',
};

rmSync(DIST, { recursive: true, force: true });
copyClient(join(DIST, 'client/dist'));
// The broker finds it through `imports` in package.json.
cpSync(join(CONSOLE, 'index.html'), join(DIST, 'console.html'));
excludeBundledFiles(join(ROOT, 'node_modules'));

const chunks = await buildModules();
await buildCommonJs();
// These chunks are nearly all library code, and minifying halves them.
for (const { fileName, code, moduleIds } of chunks) {
  const isLibrary = moduleIds.every((id) => id.includes('node_modules'));
  if (!isLibrary && !moduleIds.some((id) => MINIFIED_LIBRARIES.test(id))) continue;
  const options = { module: true, codegen: { asciiOnly: true } };
  writeFileSync(join(DIST, fileName), minifySync(fileName, code, options).code);
}

const modules = chunks.flatMap((chunk) => chunk.moduleIds);
const licenses = [thirdPartyLicenses(modules), readFileSync(join(CONSOLE, 'licenses.md'), 'utf8')];
writeFileSync(join(DIST, 'THIRD-PARTY-LICENSES.txt'), licenses.join('\n'));

const ownFiles = new Set([CLIENT, OUTBOX, ...chunks.map((chunk) => chunk.fileName)]);
const problems = dependencyProblems({
  imports: chunks
    .flatMap((chunk) => [...chunk.imports, ...chunk.dynamicImports])
    .filter((specifier) => !ownFiles.has(specifier)),
  published: readManifest('package.json'),
  server: readManifest('packages/server/package.json'),
});
if (problems.length > 0) throw new Error(problems.join('\n'));

/** The SDK's files are readable as they are, and their source maps would take over a megabyte. The indentation is halved. */
function copyClient(to: string): void {
  cpSync(join(ROOT, 'packages/client/dist'), to, {
    recursive: true,
    filter: (path) => !/\.(map|d\.ts)$/.test(path),
  });
  copyClientDeclarations(to);
  for (const file of globSync('**/*.js', { cwd: to })) {
    const path = join(to, file);
    const code = readFileSync(path, 'utf8').replace(/^\/\/# sourceMappingURL=.*/m, '');
    // Nothing imports a module that had only types.
    if (/^(\/\/.*\n)*export \{\};\s*$/.test(code)) rmSync(path);
    else writeFileSync(path, code.replaceAll(/^( +)\1/gm, '$1'));
  }
}

async function buildModules(): Promise<OutputChunk[]> {
  const { output } = await build({
    ...BUNDLE_OPTIONS,
    cwd: ROOT,
    input: {
      ...IN_PROCESS_ENTRIES,
      main: 'packages/server/src/main.ts',
      'edge-worker': 'packages/server/src/threads/edge/edge-worker.ts',
      'checkpoint-worker': 'packages/server/src/threads/checkpoint-worker.ts',
      'store-worker': 'packages/server/src/threads/store-worker.ts',
      'kafka-worker': 'packages/server/src/threads/kafka-worker.ts',
      'log-worker': 'packages/server/src/threads/log-worker.ts',
      'peer-worker': 'packages/server/src/threads/peer-worker.ts',
      cli: 'packages/cli/src/index.ts',
    },
    plugins: [plainFields(), constantBindings()],
    // It would name the source file of each module in a comment, and the package has no sources.
    experimental: { attachDebugInfo: 'none' },
    // One copy of the SDK serves every entry point, so that `instanceof` works across them.
    external: [...BUNDLE_OPTIONS.external, CLIENT, OUTBOX],
    output: {
      ...BUNDLE_OPTIONS.output,
      dir: DIST,
      paths: { [CLIENT]: './client/dist/node.js', [OUTBOX]: './client/dist/outbox/index.js' },
      // They would take a tenth of the installation, and lead to sources that it does not have.
      sourcemap: false,
    },
  });
  copyServerDeclarations(join(DIST, 'types'), join(DIST, 'client/dist/index.js'));
  return output.filter((file): file is OutputChunk => file.type === 'chunk');
}

/** For loaders that cannot require an ES module, such as Jest's, and for TypeScript's CommonJS modes. */
async function buildCommonJs(): Promise<void> {
  await build({
    ...BUNDLE_OPTIONS,
    cwd: ROOT,
    input: {
      ...IN_PROCESS_ENTRIES,
      index: 'packages/client/src/node.ts',
      outbox: 'packages/client/src/outbox/index.ts',
    },
    external: [...BUNDLE_OPTIONS.external, 'pg'],
    output: {
      ...BUNDLE_OPTIONS.output,
      dir: DIST,
      format: 'cjs',
      entryFileNames: 'cjs/[name].cjs',
      chunkFileNames: (chunk) => `cjs/${chunkNameOf(chunk)}.cjs`,
      // Jest has no `import()` without a flag.
      dynamicImportInCjs: false,
      // Whitespace and the names of local variables go. Stack traces keep their names.
      minify: {
        compress: false,
        mangle: { toplevel: false, keepNames: true },
        codegen: { removeWhitespace: true },
      },
      sourcemap: false,
    },
  });
  const types = join(DIST, 'cjs/types');
  const client = join(types, 'client');
  copyClientDeclarations(client);
  copyServerDeclarations(types, join(client, 'index.js'));
  writeFileSync(join(types, 'package.json'), '{ "type": "commonjs" }\n');
}

function copyClientDeclarations(to: string): void {
  const from = join(ROOT, 'packages/client/dist');
  copyDeclarations({ from, entries: ['index.d.ts', 'outbox/index.d.ts'], to, packages: new Map() });
}

function copyServerDeclarations(to: string, client: string): void {
  copyDeclarations({
    from: join(ROOT, 'packages/server/dist'),
    entries: ['embed.d.ts', 'test-broker.d.ts'],
    to,
    packages: new Map([[CLIENT, client]]),
  });
}

function readManifest(path: string): Manifest {
  return JSON.parse(readFileSync(join(ROOT, path), 'utf8')) as Manifest;
}
