// A preload that resolves the published package's entry points to the workspaces, so that the examples
// run in a checkout without packing it. `paths` in tsconfig.json does the same for their types.

import { registerHooks } from 'node:module';

const WORKSPACE_ENTRIES = new Map([
  ['queen-ts', '@queen-ts/client'],
  ['queen-ts/embed', '@queen-ts/server/embed'],
  ['queen-ts/outbox', '@queen-ts/client/outbox'],
  ['queen-ts/testing', '@queen-ts/server/test-broker'],
]);

registerHooks({
  resolve: (specifier, context, next) =>
    next(WORKSPACE_ENTRIES.get(specifier) ?? specifier, context),
});
