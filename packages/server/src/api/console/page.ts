// Loads the built console, one HTML file, and derives its response headers. The policy allows exactly
// the script and the styles in that file, by their hashes (ADR 0032).

import { hash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

/** The console, ready to send. */
export interface ConsolePage {
  readonly html: Uint8Array<ArrayBuffer>;
  readonly gzipped: Uint8Array<ArrayBuffer>;
  /** Weak, because both encodings share it. */
  readonly etag: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** Reads the file that `imports` in the nearest package.json names. Rejects if it was not built. */
export async function readBuiltPage(): Promise<ConsolePage> {
  // @boundaries-ignore it is the built page of a dependency, and is only read
  return preparePage(await readFile(createRequire(import.meta.url).resolve('#console'), 'utf8'));
}

/** Compresses `text`, off the main thread, and computes its headers. */
export async function preparePage(text: string): Promise<ConsolePage> {
  const html = new TextEncoder().encode(text);
  const etag = `W/"${hash('sha256', html, 'base64url')}"`;
  const headers = {
    'Content-Type': 'text/html; charset=utf-8',
    'Content-Security-Policy': policyOf(text),
    'X-Content-Type-Options': 'nosniff',
    'Referrer-Policy': 'same-origin',
    // Revalidated on every load, so that an upgraded node serves its own console at once.
    'Cache-Control': 'no-cache',
    Vary: 'Accept-Encoding',
    ETag: etag,
  };
  return { html, gzipped: await promisify(gzip)(html, { level: 9 }), etag, headers };
}

function policyOf(text: string): string {
  const elements = [...text.matchAll(/<(script|style)\b[^>]*>(.*?)<\/\1>/gs)];
  const sources = (tag: string): string =>
    elements
      .filter(([, name]) => name === tag)
      .map(([, , content = '']) => `'sha256-${hash('sha256', content, 'base64')}'`)
      .join(' ');
  return [
    "default-src 'none'",
    `script-src ${sources('script')}`,
    `style-src ${sources('style')}`,
    "connect-src 'self'",
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    // With no policy allowed, the browser refuses every assignment of a string as HTML.
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join('; ');
}
