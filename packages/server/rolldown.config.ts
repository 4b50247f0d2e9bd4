// Joins the program and its libraries into two files, which load in less than half the time of their hundreds of
// modules (ADR 0023). There are two because `main.ts` listens for signals before it loads the rest.
// Worker threads get a bundle of their own, so that a node without them loads nothing more.

import { defineConfig } from 'rolldown';
import type { BuildOptions } from 'rolldown';
import { constantBindings } from './build/constant-bindings.ts';
import { plainFields } from './build/plain-fields.ts';

const PLANNER = /cluster[\\/]src[\\/]planning[\\/]plan-loop\.ts$/;

/** Stack traces show the chunk that has the engine, which would be named after any one of its modules. */
export function chunkNameOf({ moduleIds }: { readonly moduleIds: readonly string[] }): string {
  return moduleIds.some((id) => PLANNER.test(id)) ? 'broker' : '[name]';
}

/** Shared with the bundles of the published package (`scripts/package/build.ts`). */
export const BUNDLE_OPTIONS = {
  platform: 'node',
  // From the sources, so that the map leads to them.
  resolve: { conditionNames: ['source', 'node', 'import', 'default'] },
  // These look for files beside their own. The root package.json lists them as its dependencies.
  external: ['@node-rs/crc32', 'level', 'lz4-napi', 'pino', 'snappy'],
  transform: { target: 'node26' },
  output: {
    chunkFileNames: (chunk) => `${chunkNameOf(chunk)}.js`,
    comments: { jsdoc: false },
    // V8 keeps the source in memory, with two bytes for each character if one of them is outside Latin-1.
    minify: {
      compress: false,
      mangle: false,
      codegen: { removeWhitespace: false, asciiOnly: true },
    },
    sourcemap: true,
    sourcemapExcludeSources: true,
  },
} satisfies BuildOptions;

export default defineConfig(
  [
    'src/main.ts',
    'src/threads/edge/edge-worker.ts',
    'src/threads/checkpoint-worker.ts',
    'src/threads/kafka-worker.ts',
    'src/threads/log-worker.ts',
    'src/threads/peer-worker.ts',
    'src/threads/store-worker.ts',
  ].map((input) => ({
    ...BUNDLE_OPTIONS,
    input,
    plugins: [plainFields(), constantBindings()],
    output: { ...BUNDLE_OPTIONS.output, dir: 'dist' },
  })),
);
