// The files under deploy: that they parse, agree with each other, and name only what the server knows.

import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { BROKER_NODE_FLAGS } from '@queen-ts/bench/launcher';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';

const ROOT = join(import.meta.dirname, '../..');
const DEPLOY = join(ROOT, 'deploy');
const SETTING = /\b(?:QUEEN_[A-Z_]+|PORT|LOG_LEVEL|JWT_[A-Z_]+)\b/g;

function read(...path: string[]): string {
  return readFileSync(join(DEPLOY, ...path), 'utf8');
}

interface Compose {
  readonly services: Readonly<
    Record<
      string,
      {
        readonly environment: Readonly<Record<string, string>>;
        readonly ports: readonly string[];
        readonly volumes: readonly string[];
        readonly read_only: boolean;
      }
    >
  >;
  readonly volumes: Readonly<Record<string, null>>;
}

interface Resource {
  readonly kind: string;
  readonly metadata: { readonly name: string };
}

interface Container {
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
}

interface StatefulSet extends Resource {
  readonly spec: {
    readonly serviceName: string;
    readonly replicas: number;
    readonly podManagementPolicy: string;
    readonly template: { readonly spec: { readonly containers: readonly [Container] } };
  };
}

const compose = parse(read('compose', 'compose.yaml'), { merge: true }) as Compose;
const manifests = readdirSync(join(DEPLOY, 'kubernetes'))
  .filter((name) => name.endsWith('.yaml'))
  .flatMap((name) =>
    parseAllDocuments(read('kubernetes', name)).map((it) => it.toJS() as Resource),
  );
const statefulSet = manifests.find(({ kind }) => kind === 'StatefulSet') as StatefulSet;
const peerList = parse(read('kubernetes', 'peers.yaml')).data.peers as string;
const chart = readdirSync(join(DEPLOY, 'helm/queen-ts/templates')).map((name) => {
  return { name, text: read('helm/queen-ts/templates', name) };
});

/** `id=raft_host:port/http_host:port,…` taken apart. */
function peersOf(text: string) {
  return text.split(',').map((peer) => {
    const match = /^(\d+)=([^:]+):(\d+)\/([^:]+):(\d+)$/.exec(peer);
    if (match === null) throw new Error(`not a peer: ${peer}`);
    const [, id, raftHost, raftPort, httpHost, httpPort] = match;
    return { id, raftHost, raftPort, httpHost, httpPort };
  });
}

function settingOf(name: string): string {
  const [container] = statefulSet.spec.template.spec.containers;
  return container.env.find((entry) => entry.name === name)?.value ?? '';
}

describe('compose', () => {
  it('runs each peer that its nodes are told of, with data of its own', () => {
    const nodes = Object.entries(compose.services).filter(([, it]) => !('profiles' in it));
    expect(nodes.map(([name]) => name)).toEqual(['queen-1', 'queen-2', 'queen-3']);
    for (const [name, { environment, volumes, ports, ...service }] of nodes) {
      const id = environment['QUEEN_RAFT_NODE_ID'];
      const self = peersOf(environment['QUEEN_RAFT_PEERS'] ?? '').find((peer) => peer.id === id);
      expect(self).toMatchObject({ raftHost: name, httpHost: name });
      expect(environment['QUEEN_RAFT_LISTEN']).toBe(`0.0.0.0:${self?.raftPort}`);
      expect(ports).toEqual([expect.stringMatching(`:${self?.httpPort}$`)]);
      expect(volumes).toEqual([`${name}:/data`, 'shared:/shared']);
      expect(service.read_only).toBe(true);
    }
    expect(Object.keys(compose.volumes).filter((name) => name !== 'prometheus')).toEqual([
      ...nodes.map(([name]) => name),
      'shared',
    ]);
  });

  it('advertises for each node the Kafka port that it publishes', () => {
    const { services } = parse(read('compose', 'kafka.yaml')) as Compose;
    const advertised = Object.values(services).map(({ environment, ports }) => {
      const address = environment['QUEEN_KAFKA_ADVERTISED_ADDR'];
      expect(ports).toEqual([`${address}:9092`]);
      return address;
    });
    expect(Object.keys(services)).toEqual(['queen-1', 'queen-2', 'queen-3']);
    expect(new Set(advertised).size).toBe(3);
  });

  it('builds no tag twice', () => {
    const tags = Object.values(compose.services).flatMap((it) => ('image' in it ? [it.image] : []));
    expect(tags).toEqual([...new Set(tags)]);
  });

  it('has no token of its own, and leaves the open-file limit to the engine', () => {
    const node = compose.services['queen-1']!;
    expect(node.environment['QUEEN_RAFT_TOKEN']).toBe('${QUEEN_RAFT_TOKEN:-}');
    expect(read('compose', 'env.example')).toMatch(/^QUEEN_RAFT_TOKEN=$/m);
    expect(node).not.toHaveProperty('ulimits');
  });
});

describe('kubernetes', () => {
  it('founds the cluster from the pods that the StatefulSet makes', () => {
    const { replicas, serviceName, podManagementPolicy } = statefulSet.spec;
    expect(podManagementPolicy).toBe('Parallel');
    const peers = peersOf(peerList);
    expect(peers).toHaveLength(replicas);
    peers.forEach((peer, ordinal) => {
      const host = `${statefulSet.metadata.name}-${ordinal}.${serviceName}`;
      expect(peer).toMatchObject({ id: String(ordinal + 1), raftHost: host, httpHost: host });
    });
    expect(settingOf('QUEEN_RAFT_NODE_ID')).toBe('ordinal');
    expect(manifests.map(({ metadata }) => metadata?.name)).toContain(serviceName);
  });

  it('names the ports that members listen on', () => {
    const [container] = statefulSet.spec.template.spec.containers;
    const ports = new Map(container.ports.map((port) => [port.name, port.containerPort]));
    const [peer] = peersOf(peerList);
    expect(String(ports.get('raft'))).toBe(peer?.raftPort);
    expect(String(ports.get('http'))).toBe(peer?.httpPort);
    expect(settingOf('QUEEN_RAFT_LISTEN')).toBe(`[::]:${peer?.raftPort}`);
    expect(settingOf('QUEEN_BIND_ADDR')).toBe('::');
  });

  it('guards rollouts with the same rules as the chart', () => {
    const rules = (text: string) => /^  matchConditions:[^]*?^---/m.exec(text)![0];
    const template = read('helm/queen-ts/templates/rollout-guard.yaml');
    expect(rules(template).replace('{{ $name }}', statefulSet.metadata.name)).toBe(
      rules(read('kubernetes', 'rollout-guard.yaml')),
    );
  });

  it('has Helm keep the policy and its binding', () => {
    const documents = read('helm/queen-ts/templates/rollout-guard.yaml').split('\n---\n');
    expect(documents.map((it) => it.includes('resource-policy: keep'))).toEqual([true, true]);
  });

  it('keeps rendering the policy of a release that has had it', () => {
    for (const name of ['rollout-guard', 'statefulset'])
      expect(read(`helm/queen-ts/templates/${name}.yaml`)).toContain('"queen-ts.hasGuardPolicy"');
  });

  it('lists every file in the kustomization', () => {
    const { resources } = parse(read('kubernetes', 'kustomization.yaml')) as {
      resources: string[];
    };
    const files = readdirSync(join(DEPLOY, 'kubernetes'));
    const others = ['kustomization.yaml', 'components'];
    expect(files.filter((name) => !others.includes(name))).toEqual(resources.toSorted());
  });
});

describe('the chart', () => {
  it('has a default and a schema for each value that its templates use', () => {
    const used = new Set(
      chart.flatMap(({ text }) =>
        [...text.matchAll(/\.Values\.([A-Za-z.]+)/g)].map(([, path]) => path ?? ''),
      ),
    );
    const values = parse(read('helm/queen-ts/values.yaml')) as Record<string, unknown>;
    const schema = JSON.parse(read('helm/queen-ts/values.schema.json')) as Schema;
    expect(used.size).toBeGreaterThan(10);
    for (const path of used) {
      const [top = '', inner] = path.split('.');
      expect(values).toHaveProperty(path);
      const property = schema.properties?.[top];
      expect(property, path).toBeDefined();
      if (inner !== undefined) expect(property?.properties, path).toHaveProperty(inner);
    }
    expect(Object.keys(values).toSorted()).toEqual(
      Object.keys(schema.properties ?? {})
        .filter((name) => name !== 'global')
        .toSorted(),
    );
  });

  it('writes large numbers of the environment without an exponent', () => {
    expect(read('helm/queen-ts/templates/_helpers.tpl')).toContain('toJson $value');
  });

  it('runs both backups on one node, so that they can share a ReadWriteOnce claim', () => {
    const label = 'queen-ts/backup-claim: shared';
    expect(read('helm/queen-ts/templates/_pods.tpl')).toMatch(
      new RegExp(`podAffinity:\\s+required[^]*hostname[^]*${label}`),
    );
    for (const name of ['backup', 'continuous-backup']) {
      const template = read(`helm/queen-ts/templates/${name}.yaml`);
      expect(template).toContain(label);
      expect(template).toContain('include "queen-ts.backupAffinity"');
    }
  });

  it('has only the service of the members scraped', () => {
    const label = 'app.kubernetes.io/component: members';
    const services = read('helm/queen-ts/templates/services.yaml').split('---');
    expect(services.map((text) => text.includes(label))).toEqual([false, true]);
    expect(read('helm/queen-ts/templates/policies.yaml')).toContain(label);
  });

  it('probes, secures and mounts like the kustomize base', () => {
    const full = read('helm/queen-ts/templates/statefulset.yaml');
    const https = / +\{\{- if \$certificates\.tls \}\}\n +scheme: HTTPS\n +\{\{- end \}\}\n/g;
    expect(full.match(https)).toHaveLength(full.match(/httpGet:/g)!.length);
    const template = full.replace(https, '');
    const base = read('kubernetes', 'statefulset.yaml');
    const from = (text: string, start: string, end: string): string => {
      return text.slice(text.indexOf(start), text.indexOf(end));
    };
    const probes = from(base, '          # Loading', '          resources:');
    expect(probes).toContain('readinessProbe');
    expect(template).toContain(probes);
    const flat = (text: string) => text.replaceAll(/^ +/gm, '');
    const shared = flat(read('helm/queen-ts/templates/_pods.tpl'));
    expect(shared).toContain(flat(from(base, 'runAsNonRoot', 'topologySpread')));
    expect(shared).toContain(flat(from(base, '          securityContext:', 'volumeMounts')));
    expect(template).toContain(from(base, '          volumeMounts:', '  volumeClaimTemplates:'));
  });
});

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
}

it('every setting is one that the server or the command line documents', () => {
  const pages = ['docs/reference/configuration.md', 'docs/reference/cli.md'];
  const documented = pages.map((page) => readFileSync(join(ROOT, page), 'utf8')).join();
  const texts = [
    read('compose', 'compose.yaml'),
    read('docker', 'Dockerfile'),
    read('docker', 'entrypoint.sh'),
    read('kubernetes', 'statefulset.yaml'),
    ...chart.map(({ text }) => text),
  ];
  const settings = new Set(texts.flatMap((text) => text.match(SETTING) ?? []));
  expect(settings.size).toBeGreaterThan(5);
  for (const setting of settings) expect(documented, setting).toContain(`\`${setting}\``);
});

it.each(['kubernetes/statefulset.yaml', 'helm/queen-ts/templates/_pods.tpl'])(
  '%s gives pods no variables of services',
  (file) => {
    expect(read(file)).toContain('enableServiceLinks: false');
  },
);

describe('the entry point of the image', () => {
  let folder: string;
  let file: string;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'queen-entrypoint-'));
    file = join(folder, 'token');
  });

  afterEach(() => rmSync(folder, { recursive: true }));

  async function run(env: Record<string, string>, ...args: string[]): Promise<string> {
    const options = { env: { PATH: `${folder}:${process.env['PATH']}`, ...env } };
    const script = join(DEPLOY, 'docker/entrypoint.sh');
    return (await promisify(execFile)('sh', [script, ...args], options)).stdout.trim();
  }

  it('starts a node with the flags of `npm start` unless it is given a command', async () => {
    writeFileSync(join(folder, 'node'), '#!/bin/sh\necho "$@"', { mode: 0o755 });
    const node = [...BROKER_NODE_FLAGS, '/app/dist/main.js'].join(' ');
    expect(await run({})).toBe(node);
    expect(await run({}, '--help')).toBe(`${node} --help`);
    expect(await run({}, 'echo', 'a  b')).toBe('a  b');
  });

  it('gives members that start together one random token', async () => {
    const env = { SHARED_TOKEN_FILE: file, QUEEN_RAFT_TOKEN: '' };
    const start = () => run(env, 'sh', '-c', 'cat "$QUEEN_RAFT_TOKEN_FILE"');
    const tokens = new Set(await Promise.all(Array.from({ length: 8 }, start)));
    expect([...tokens]).toEqual([expect.stringMatching(/^[\da-f]{64}$/)]);
    expect(readdirSync(folder)).toEqual(['token']);
    rmSync(file);
    expect(tokens).not.toContain(await start());
  });

  it.each(['QUEEN_RAFT_TOKEN', 'QUEEN_RAFT_TOKEN_FILE'])(
    'leaves a given %s alone',
    async (name) => {
      const printed = await run({ SHARED_TOKEN_FILE: file, [name]: 'given' }, 'env');
      expect(printed.match(/^QUEEN_.*/gm)).toEqual([`${name}=given`]);
      expect(readdirSync(folder)).toEqual([]);
    },
  );
});

it('the chart removes members before a rollback, and keeps its own version out of the pods', () => {
  const template = (name: string) => read('helm/queen-ts/templates', name);
  expect(template('shrink.yaml')).toMatch(/^ {4}helm.sh\/hook: pre-rollback/m);
  expect(template('shrink.yaml')).toMatch(/hook-delete-policy: .*hook-failed$/m);
  expect(template('statefulset.yaml')).toMatch(/template:\s+metadata:\s+.*"queen-ts.podLabels"/);
  expect(template('_helpers.tpl')).toMatch(/helm.sh\/chart: .*"queen-ts.labelValue"/);
});
