// Installs the Helm chart into the cluster that KUBECONFIG names, and runs the scenarios under load. After each one,
// every member must hold exactly the acknowledged messages, and the secrets must be the first ones.

import assert from 'node:assert/strict';
import { NotInstalled } from '@queen-ts/bench/programs';
import { readToolOptions } from '@queen-ts/bench/tool-options';
import { chosenScenarios } from '../../support/scenario-choice.ts';
import { signIn, startClients, startPushes } from './clients.ts';
import { kubectl, NAMESPACE } from './namespace.ts';
import { OUTAGES } from './outages.ts';
import { Release } from './release.ts';
import { SCENARIOS } from './scenarios.ts';

const NAMES = Object.keys(SCENARIOS);

const options = readToolOptions(
  'npm run test:kubernetes -- [options]',
  {
    scenario: { type: 'string', what: `run only these, with commas: ${NAMES.join(', ')}` },
    image: { type: 'string', what: 'the image of this checkout (queen-ts:latest)' },
    from: { type: 'string', what: 'install the chart of this checkout first' },
    'from-image': { type: 'string', what: 'install this image first' },
    set: { type: 'string', what: 'more values for `helm install`, as name=value,…' },
  },
  ({ scenario, image = 'queen-ts:latest', from, 'from-image': fromImage, set }) => {
    const names = chosenScenarios(scenario, NAMES);
    if (from !== undefined && fromImage === undefined)
      throw new Error('--from needs --from-image, the image of that checkout');
    // The default configuration may well be that of production.
    if (!process.env['KUBECONFIG'])
      throw new Error('set KUBECONFIG to a test cluster, such as one of kind or k3s');
    return { names, image, from, fromImage, set };
  },
);

const release = new Release('queen-ts', options.image);
let step = 'start';
try {
  await kubectl('create', 'namespace', NAMESPACE);
  await kubectl('label', 'namespace', NAMESPACE, 'pod-security.kubernetes.io/enforce=restricted');
  await kubectl(
    'create',
    'secret',
    'generic',
    'link',
    `--from-literal=link-token=${crypto.randomUUID()}`,
  );
  const values = ['kafka.enabled=true', 'standby.existingSecret=link', options.set ?? []].flat();
  // The chart of 0.6.0 generates no JWT secret.
  if (options.from !== undefined) {
    const secret = `--from-literal=secret=${crypto.randomUUID()}`;
    await kubectl('create', 'secret', 'generic', 'queen-ts-jwt', secret);
    values.push('jwt.enabled=true', 'jwt.existingSecret=queen-ts-jwt');
  }
  await Promise.all([
    startClients(options.image),
    release.install(values, options.from, options.fromImage),
  ]);
  let skipped = 0;
  await signIn(`${release.name}-0`);
  const secrets = await release.secrets();
  for (step of options.names) {
    await runScenario(step).catch((error) => {
      if (!(error instanceof NotInstalled)) throw error;
      process.stdout.write(`SKIP ${step}: ${error.message}\n`);
      skipped += 1;
    });
    assert.ok((await release.secrets()) === secrets, 'a secret changed');
  }
  await kubectl('delete', 'namespace', NAMESPACE, '--wait=false');
  process.stdout.write(`${options.names.length - skipped} passed, 0 failed, ${skipped} skipped\n`);
  process.exit(0);
} catch (error) {
  const pods = await kubectl('get', 'pods').catch(() => '');
  const logs = await kubectl('logs', '-l', release.selector, '--prefix', '--ignore-errors').catch(
    () => '',
  );
  process.stderr.write(
    `${logs}${pods}FAIL ${step}: ${(error as Error).message}\nThe namespace ${NAMESPACE} is kept.\n`,
  );
  process.exit(1);
}

async function runScenario(name: string): Promise<void> {
  const startedMs = performance.now();
  const { durationsMs, more, stop } = startPushes(release.name, name);
  const endLoad = async () => {
    await more();
    await stop();
    release.stored[name] = durationsMs.length;
  };
  await (name in OUTAGES ? endLoad() : more());
  await SCENARIOS[name]!(release, more);
  await release.rolledOut();
  if (!(name in OUTAGES)) await endLoad();
  await release.verify();
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  process.stdout.write(
    `PASS ${name}: ${seconds} s, ${durationsMs.length} pushes acknowledged and read from every member, longest ${Math.max(...durationsMs)} ms\n`,
  );
}
