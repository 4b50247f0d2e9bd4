// Joins the program and its libraries into two files, which load in less than half the time of their hundreds of
// modules (ADR 0023). There are two because `main.ts` listens for signals before it loads the rest.

import { defineConfig } from 'rolldown';

export default defineConfig({
  input: 'src/main.ts',
  platform: 'node',
  // From the sources, so that the map leads to them.
  resolve: { conditionNames: ['source', 'node', 'import', 'default'] },
  // These look for files beside their own.
  external: ['@node-rs/crc32', 'level', 'pino', 'prom-client'],
  output: {
    dir: 'dist',
    chunkFileNames: '[name].js',
    comments: { jsdoc: false },
    sourcemap: true,
    sourcemapExcludeSources: true,
  },
});
