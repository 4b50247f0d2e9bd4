// Runs the broker for the `queen-ts` executable: with the V8 flags of `npm start`, and for no longer than
// this process lives.

import { BROKER_NODE_FLAGS } from './node-flags.mjs';
import { runChild } from './run-child.mjs';

const LINK = new URL('launcher-link.mjs', import.meta.url).href;

/**
 * @param {{ node: string, main: string }} program paths of the Node binary and of the broker's program
 * @param {{ env: Record<string, string | undefined>, args?: string[], onReady?: (url: string) => void,
 *   onOutput?: (text: string) => void, input?: AsyncIterable<Uint8Array> }} launch
 * @returns {Promise<number>} the broker's exit code, or 128 + n if signal n ended it
 */
export async function runBroker({ node, main }, { env, args = [], onReady, onOutput, input }) {
  // The broker would inherit the permission model and say the same, if this process may start it at all.
  if ('permission' in process) {
    console.error(
      "queen-ts: cannot store messages durably, because Node's permission model disables fsync: run it without --permission and --permission-audit, also in NODE_OPTIONS",
    );
    return 1;
  }
  const nodeArgs = [...BROKER_NODE_FLAGS, '--import', LINK, main, ...args];
  const { exitCode, output } = await runChild(node, nodeArgs, {
    env,
    input,
    stdio: [
      input === undefined ? 'inherit' : 'pipe',
      onOutput === undefined ? 'inherit' : 'pipe',
      'inherit',
      'ipc',
    ],
    onMessage: ({ url }) => onReady?.(url),
  });
  onOutput?.(output);
  return exitCode;
}
