// Builds the published package when npm needs it. As `prepack` it always builds. `prepare` is the only
// script that npm runs for a git dependency, but it also runs after every installation in a checkout,
// and must do nothing there.

import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));

const { npm_lifecycle_event: event, npm_config_local_prefix: project = ROOT } = process.env;
const isDependency = realpathSync(project) !== realpathSync(ROOT);
if (event !== 'prepare' || isDependency) {
  const { prepareAndRun } = await import('./prepare.mjs');
  await prepareAndRun(['scripts/package/build.ts']);
}
