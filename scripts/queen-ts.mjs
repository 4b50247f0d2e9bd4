#!/usr/bin/env node
// The `queen-ts` executable. The installed package runs on the user's Node. A checkout is prepared
// first, and runs the broker on its own Node. The commands are in packages/cli.

import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runBroker } from './run-broker.mjs';

const fromRoot = (path) => new URL(`../${path}`, import.meta.url);
const isCheckout = existsSync(fromRoot('packages'));
const cli = fromRoot(isCheckout ? 'packages/cli/dist/index.js' : 'dist/cli.js');
const broker = fromRoot(isCheckout ? 'packages/server/dist/main.js' : 'dist/main.js');

process.exitCode = await main();

async function main() {
  const { version, engines } = JSON.parse(readFileSync(fromRoot('package.json'), 'utf8'));
  const oldest = engines.node.replace('>=', '');
  if (Number.parseInt(process.versions.node, 10) < Number(oldest)) {
    console.error(`queen-ts: needs Node.js ${oldest} or newer, this is ${process.versions.node}`);
    return 1;
  }
  let node = process.execPath;
  if (isCheckout) {
    const { NODE, prepare } = await import('./prepare.mjs');
    node = NODE;
    const exitCode = await prepare();
    if (exitCode !== 0) return exitCode;
  } else if (!existsSync(cli)) {
    console.error(
      'queen-ts: this copy was installed from git without being built. Install it again with install scripts enabled, or install the tarball of `npm pack`.',
    );
    return 1;
  }
  const { processStreams, runCli } = await import(cli.href);
  return runCli(process.argv.slice(2), {
    ...processStreams(process),
    version,
    env: process.env,
    runBroker: (launch) => runBroker({ node, main: fileURLToPath(broker) }, launch),
  });
}
