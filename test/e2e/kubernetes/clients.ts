// The pod from which clients reach the services, so that the test needs no route into the cluster.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { apply, exec, kubectl, NAMESPACE, until } from './namespace.ts';

export const CLIENTS = 'clients';

/** The writable folder inside that pod. */
export const POD_FOLDER = '/tmp';

const PROGRAM = ['node', `${POD_FOLDER}/in-pod.mjs`];
const PUSH_COUNT_MIN = 50;

export async function startClients(image: string): Promise<void> {
  const container = {
    name: CLIENTS,
    image,
    imagePullPolicy: 'IfNotPresent',
    command: ['sleep', 'infinity'],
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 1000,
      allowPrivilegeEscalation: false,
      capabilities: { drop: ['ALL'] },
      seccompProfile: { type: 'RuntimeDefault' },
    },
  };
  const spec = {
    containers: [container],
    terminationGracePeriodSeconds: 0,
    enableServiceLinks: false,
  };
  await until('the service account', () =>
    apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: CLIENTS }, spec }),
  );
  await until('the pod of the clients', () =>
    exec(CLIENTS, 'mkdir', '-p', `${POD_FOLDER}/node_modules`),
  );
  await kubectl('cp', join(import.meta.dirname, 'in-pod.mjs'), `${CLIENTS}:${POD_FOLDER}/`);
  await kubectl(
    'cp',
    dirname(fileURLToPath(import.meta.resolve('kafkajs'))),
    `${CLIENTS}:${POD_FOLDER}/node_modules/`,
  );
}

/** The prefix of a command that sends the admin token. */
const asAdmin = ['env'];

/** Gives all later commands an admin token, which a member prints as the chart's notes say. */
export async function signIn(member: string): Promise<void> {
  const token = await exec(member, 'queen-ts', 'token', '--role=admin', '--expires-in=1d');
  asAdmin[1] = `QUEEN_TOKEN=${token.trim()}`;
}

/** Runs a command in the pod of the clients, with the token. */
export const runAsAdmin = (...command: string[]) => exec(CLIENTS, ...asAdmin, ...command);

/** Runs a command of in-pod.mjs. */
export const runClient = (...args: string[]) => runAsAdmin(...PROGRAM, ...args);

/** Pushes one message at a time through a service. */
export function startPushes(service: string, queue: string) {
  const command = [...asAdmin, ...PROGRAM, 'push', service, queue];
  const args = ['-n', NAMESPACE, 'exec', '-i', CLIENTS, '--', ...command];
  const child = spawn('kubectl', args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  const durationsMs: number[] = [];
  createInterface(child.stdout).on('line', (line) => durationsMs.push(Number(line)));
  return {
    durationsMs,
    more: async () => {
      const count = durationsMs.length + PUSH_COUNT_MIN;
      await until('pushes to be acknowledged', () => durationsMs.length >= count);
    },
    stop: async () => {
      child.stdin.end();
      assert.equal((await closed)[0], 0, 'the pushing client failed');
    },
  };
}
