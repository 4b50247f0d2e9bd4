// Builds the console into one HTML file, with its script and styles inline (ADR 0032), and lists the
// licenses of the bundled libraries beside it.

import { defineConfig } from 'vite';
import type { Plugin } from 'vite';

/** The broker that `vite` forwards to during development. */
const BROKER_URL = process.env['QUEEN_URL'] ?? 'http://127.0.0.1:6632';

export default defineConfig({
  plugins: [withoutWorkers(), singleFile()],
  build: {
    license: { fileName: 'licenses.md' },
    modulePreload: false,
    cssCodeSplit: false,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 1000,
    // "use client" in the libraries concerns server rendering only.
    rolldownOptions: { checks: { moduleLevelDirective: false } },
  },
  server: { proxy: { '^/(api|auth|health|docs)': BROKER_URL } },
});

/** The SDK's client refers to the runtime of tasks, which the console never starts. */
function withoutWorkers(): Plugin {
  return {
    name: 'without-workers',
    load: (id) =>
      /\/features\/tasks\/work\.[jt]s$/.test(id)
        ? "export function work() { throw new Error('the console runs no tasks'); }"
        : undefined,
  };
}

function singleFile(): Plugin {
  return {
    name: 'single-file',
    generateBundle: {
      // After the list of licenses, which is made from the chunks.
      order: 'post',
      handler(_options, bundle) {
        /** Removes a file from the output and returns its text. */
        const take = (name: string): string => {
          const file = bundle[name];
          if (file === undefined)
            throw new Error(`the page refers to ${name}, which was not built`);
          delete bundle[name];
          return file.type === 'chunk' ? file.code : String(file.source);
        };
        const page = bundle['index.html'];
        if (page?.type !== 'asset') throw new Error('index.html was not built');
        page.source = String(page.source)
          .replace(/<link rel="stylesheet"[^>]* href="\/([^"]+)">/, (_, name: string) => {
            return `<style>${take(name)}</style>`;
          })
          .replace(/<script type="module"[^>]* src="\/([^"]+)"><\/script>/, (_, name: string) => {
            // The HTML parser acts on these sequences even inside a JavaScript string.
            const code = take(name).replaceAll(/<(?=\/?script|!--)/gi, '\\x3C');
            return `<script type="module">${code}</script>`;
          });
        const left = Object.keys(bundle).filter((name) => name.startsWith('assets/'));
        if (left.length > 0)
          throw new Error(`only index.html is served: inline ${left.join(', ')}`);
      },
    },
  };
}
