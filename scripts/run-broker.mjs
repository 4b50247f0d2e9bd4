// Runs the broker for the `queen-ts` executable: on the Node that the package pins, with the V8 flags
// of `npm start`, and for no longer than this process lives.

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { BROKER_NODE_FLAGS } from './node-flags.mjs';
import { runChild } from './run-child.mjs';

const LINK = new URL('launcher-link.mjs', import.meta.url).href;
const MANIFEST = new URL('../package.json', import.meta.url);

/**
 * @param {string} main path of the broker's program
 * @param {{ env: Record<string, string | undefined>, args?: string[], onReady?: (url: string) => void,
 *   onOutput?: (text: string) => void }} launch
 * @returns {Promise<number>} the broker's exit code, or 128 + n if signal n ended it
 */
export async function runBroker(main, { env, args = [], onReady, onOutput }) {
  const node = pinnedNode() ?? ownNode();
  if (node === undefined) return 1;
  const nodeArgs = [...node.flags, '--import', LINK, main, ...args];
  const { exitCode, output } = await runChild(node.path, nodeArgs, {
    env,
    stdio: ['inherit', onOutput === undefined ? 'inherit' : 'pipe', 'inherit', 'ipc'],
    onMessage: ({ url }) => onReady?.(url),
  });
  onOutput?.(output);
  return exitCode;
}

/** The binary of the package `node`; undefined if its install script has not run. */
function pinnedNode() {
  let manifest;
  try {
    manifest = createRequire(import.meta.url).resolve('node/package.json');
  } catch (error) {
    if (error.code === 'MODULE_NOT_FOUND') return undefined;
    throw error;
  }
  const path = join(dirname(manifest), JSON.parse(readFileSync(manifest, 'utf8')).bin.node);
  return existsSync(path) ? { path, flags: BROKER_NODE_FLAGS } : undefined;
}

/** The running Node, with those of the flags that its V8 knows. Prints the remedy if it is too old. */
function ownNode() {
  const required = JSON.parse(readFileSync(MANIFEST, 'utf8')).engines.node.replace('>=', '');
  const actual = process.versions.node;
  if (actual.localeCompare(required, 'en', { numeric: true }) < 0) {
    console.error(
      `queen-ts: the broker needs Node.js ${required} or newer, and this is ${actual}. ` +
        'The dependency `node` provides one, but its install script has not run. ' +
        'Run `npm install-scripts approve node` if your npm has that command, then `npm rebuild node --ignore-scripts=false`.',
    );
    return undefined;
  }
  const { stdout } = spawnSync(process.execPath, ['--v8-options'], { encoding: 'utf8' });
  const isKnown = (flag) => stdout.includes(`--${flag.replace(/^--(no-)?|=.*/g, '')} `);
  return { path: process.execPath, flags: BROKER_NODE_FLAGS.filter(isKnown) };
}
