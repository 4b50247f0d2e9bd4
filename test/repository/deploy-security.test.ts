// The deployment files that turn on JWT and TLS: a node configured as they say has the feature, and finds
// each file where a secret is mounted.

import { reservePort, TestAuthority } from '@queen-ts/base/testing';
import { Queen } from '@queen-ts/client';
import { startBroker } from '@queen-ts/server/embed';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parse } from 'yaml';

const DEPLOY = join(import.meta.dirname, '../../deploy');
const FEATURES = ['jwt', 'tls', 'peer-tls'];

const authority = new TestAuthority();
const { cert, key } = authority.issue({ names: 'IP:127.0.0.1,DNS:queen-ts-members' });

/** The variables of a container, and the files that its secrets provide. */
interface Container {
  readonly env: Record<string, string>;
  readonly files: string[];
}

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'queen-deploy-'));
});

afterEach(() => rmSync(root, { recursive: true }));

function read(path: string): string {
  return readFileSync(join(DEPLOY, path), 'utf8');
}

function fromCompose(feature: string): Container {
  const { services, secrets } = parse(read(`compose/${feature}.yaml`));
  const node = services['queen-1'];
  expect(services).toEqual({ 'queen-1': node, 'queen-2': node, 'queen-3': node });
  expect(Object.keys(secrets)).toEqual(node.secrets);
  const env = JSON.parse(JSON.stringify(node.environment).replace(/\$\{\w+:-(\w+)\}/g, '$1'));
  return { env, files: node.secrets.map((name: string) => `/run/secrets/${name}`) };
}

/** JWT is part of the base. */
function jwtOfBase(): Container {
  const [{ env }] = parse(read('kubernetes/statefulset.yaml')).spec.template.spec.containers;
  const entries = env
    .filter(({ name }) => name.startsWith('JWT_'))
    .map(({ name, value, valueFrom }) => [name, value ?? valueFrom.secretKeyRef.name.repeat(4)]);
  return { env: Object.fromEntries(entries), files: [] };
}

function fromKustomize(feature: string): Container {
  if (feature === 'jwt') return jwtOfBase();
  const { patches } = parse(read(`kubernetes/components/${feature}/kustomization.yaml`));
  const { containers, volumes } = parse(patches[0].patch).spec.template.spec;
  const [{ env, volumeMounts }] = containers;
  expect(volumeMounts[0].name).toBe(volumes[0].name);
  const keys = ['tls.crt', 'tls.key', 'ca.crt'];
  return {
    env: Object.fromEntries(env.map((it: Record<string, string>) => [it['name'], it['value']])),
    files: keys.map((name) => `${volumeMounts[0].mountPath}/${name}`),
  };
}

/** Writes the files below `root`, and points the variables there. */
function mount({ env, files }: Container): [string, string][] {
  for (const file of files) {
    const pem = file.endsWith('ca.crt') ? authority.cert : file.endsWith('.crt') ? cert : key;
    mkdirSync(dirname(root + file), { recursive: true });
    writeFileSync(root + file, file.endsWith('secret') ? 's'.repeat(64) : pem);
  }
  return Object.entries(env).map(([name, value]) => [name, value.replace(/^\//, `${root}/`)]);
}

/** Runs the HEALTHCHECK of the image; rejects if that fails. */
function healthCheck(url: string, env: Record<string, string>): Promise<unknown> {
  const [, ...args] = JSON.parse(/CMD (\[.*\])/.exec(read('docker/Dockerfile'))![1]!) as string[];
  return promisify(execFile)(process.execPath, args, { env: { ...env, PORT: new URL(url).port } });
}

it.each([
  ['Compose', fromCompose],
  ['kustomize', fromKustomize],
])('%s turns on JWT, TLS and peer TLS, and the image stays healthy', async (_tool, containerOf) => {
  const env = Object.fromEntries(FEATURES.map(containerOf).flatMap(mount));
  const port = await reservePort();
  const raft = `127.0.0.1:${port}`;
  const member = {
    QUEEN_RAFT_REPLICATOR: 'raft',
    QUEEN_RAFT_PEERS: `1=${raft}/127.0.0.1:6632`,
    QUEEN_RAFT_LISTEN: raft,
  };
  await using broker = await startBroker({
    dir: join(root, 'data'),
    env: { ...env, ...member },
    log: () => {},
  });
  await using client = new Queen({ url: broker.url, ca: authority.cert, handleSignals: false });
  await expect(client.queue('q').push({ data: 1 })).rejects.toMatchObject({ status: 401 });
  const peer = connect({ host: '127.0.0.1', port, ca: authority.cert });
  await once(peer, 'secureConnect');
  peer.destroy();
  await healthCheck(broker.url, env);
  await expect(healthCheck(broker.url, {})).rejects.toMatchObject({ code: 1 });
});

it('the image is healthy without TLS', async () => {
  await using broker = await startBroker({ dir: root });
  await expect(healthCheck(broker.url, {})).resolves.toBeDefined();
});

it('the chart gives TLS the same files as the kustomize components', () => {
  const template = read('helm/queen-ts/templates/_security.tpl');
  for (const feature of ['tls', 'peer-tls']) {
    expect(template).toContain(`\n${feature}: {{`);
    for (const [name, value] of Object.entries(fromKustomize(feature).env)) {
      expect(template).toMatch(new RegExp(`- name: ${name}\n  value: .*${value}`));
    }
  }
});

it('keeps the secrets of Compose out of git and of the image', () => {
  for (const file of ['../.gitignore', '../.dockerignore']) {
    expect(read(file)).toContain('deploy/compose/secrets');
  }
});
