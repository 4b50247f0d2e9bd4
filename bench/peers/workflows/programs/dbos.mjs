// The workflow on DBOS's SDK.

import { DBOS } from '@dbos-inc/dbos-sdk';

/** Launches DBOS in this process, and returns the workflow as a function. */
export async function launch(steps, config) {
  const run = async ({ n }) => {
    let value = n;
    for (const [name, work] of steps) value = await DBOS.runStep(async () => work(value), { name });
    return value;
  };
  const call = DBOS.registerWorkflow(run, { name: 'flow' });
  DBOS.setConfig(config);
  await DBOS.launch();
  return { call, close: () => DBOS.shutdown({ deregister: true }) };
}
