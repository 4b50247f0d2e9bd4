// Runs turbo without telemetry. An npm script cannot set the variable itself, because `cmd.exe` has no
// `NAME=value command`.

import { fileURLToPath } from 'node:url';
import { runChild } from './run-child.mjs';

const TURBO = fileURLToPath(new URL('../node_modules/turbo/bin/turbo', import.meta.url));

const { exitCode } = await runChild(process.execPath, [TURBO, ...process.argv.slice(2)], {
  env: { ...process.env, TURBO_TELEMETRY_DISABLED: '1' },
  stdio: 'inherit',
  mustFinish: true,
});
process.exitCode = exitCode;
