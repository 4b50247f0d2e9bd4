// Runs before every test file of a suite: resolves relative imports itself. Vitest would report each of some 15,000
// to its main process, for a module graph that only its watch mode uses.

import { registerHooks } from 'node:module';

const IS_REGISTERED = Symbol.for('queen-ts:resolve-quickly');
const RELATIVE_SOURCE = /^\.\.?\/.*\.ts$/;

if (!(IS_REGISTERED in globalThis)) {
  Reflect.set(globalThis, IS_REGISTERED, true);
  registerHooks({
    resolve: (specifier, context, next) =>
      RELATIVE_SOURCE.test(specifier) && context.parentURL?.startsWith('file:') === true
        ? {
            url: new URL(specifier, context.parentURL).href,
            format: 'module-typescript',
            shortCircuit: true,
          }
        : next(specifier, context),
  });
}
