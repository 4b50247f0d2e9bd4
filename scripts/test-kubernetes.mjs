// `npm run test:kubernetes`: prepares the checkout, then runs the Helm chart in the cluster that KUBECONFIG names.

import { prepareAndRun } from './prepare.mjs';

await prepareAndRun([
  '--conditions=source',
  'test/e2e/kubernetes/main.ts',
  ...process.argv.slice(2),
]);
