// The program. Listens for signals before anything else is loaded, which takes some tenths of a second.

import { nodeVersionProblem } from './process/node-version.ts';
import { permissionProblem } from './process/permission-model.ts';
import { StopSignals } from './process/stop-signals.ts';

const USAGE =
  'no arguments, but environment variables: PORT, QUEEN_BIND_ADDR, QUEEN_RAFT_DIR, … (docs/reference/configuration.md)';

const [argument, request = ''] = process.argv.slice(2);
// How the CLI runs `backup verify`, `backup restore` and `recover`.
const isOffline = argument === '--offline';
const problem =
  argument === undefined || isOffline
    ? (nodeVersionProblem(process.versions.node) ?? permissionProblem())
    : `a node takes ${USAGE}`;
if (problem === undefined && isOffline) {
  const { runOffline } = await import('./process/offline/run-offline.ts');
  process.exitCode = await runOffline(request);
  // After a failure, unread input would keep the process alive.
  process.stdin.destroy();
} else if (problem === undefined) {
  // The broker keeps running if the reader of standard output goes away.
  process.stdout.on('error', () => {});
  const stop = new StopSignals();
  const { runNode } = await import('./process/run-node.ts');
  await runNode(stop);
} else {
  process.stderr.write(`queen-ts: ${problem}\n`);
  process.exitCode = argument === '--help' ? 0 : 1;
}
