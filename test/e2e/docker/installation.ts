// Scenarios of a first start: the image alone, the Compose file as it is written, and its overlays.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFile, cp, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { TestAuthority } from '@queen-ts/base/testing';
import { Queen } from '@queen-ts/client';
import { buildImage, docker, IMAGE, ROOT } from './docker.ts';
import { assertHolds, pushSome } from './load.ts';
import { NODES } from './project.ts';
import type { Project } from './project.ts';

const NOT_COPIED = /^(\.git|\.turbo|node_modules|dist|data(-.*)?)$/;

/** What the image holds, that it starts a node by default, and what a second build reuses. */
export async function image(project: Project): Promise<string> {
  const inImage = (...command: string[]) => docker('run', '--rm', '--read-only', IMAGE, ...command);
  assert.match(await inImage('queen-ts', '--version'), /\d+\.\d+\.\d+/);
  const unwanted = 'ls -d packages node_modules/node node_modules/typescript 2>/dev/null || true';
  assert.equal(await inImage('sh', '-c', `cd /app; ${unwanted}`), '');

  await assert.rejects(inImage(), /QUEEN_ALLOW_ANONYMOUS=true/);
  const open = '--env=QUEEN_ALLOW_ANONYMOUS=true';
  const id = await docker('run', '-d', '--read-only', '--health-interval=1s', open, IMAGE);
  try {
    const health = () => docker('inspect', '-f', '{{.State.Health.Status}}', id);
    await project.until('a healthy node', async () => (await health()) === 'healthy');
  } finally {
    await docker('rm', '-fv', id);
  }

  // Only a layer from the cache has the same id, because an installation writes new file times.
  const [changed, tag] = [join(project.folder, 'changed'), `${project.name}:installed`];
  const filter = (path: string) => path === ROOT || !NOT_COPIED.test(basename(path));
  await cp(ROOT, changed, { recursive: true, filter });
  await appendFile(join(changed, 'packages/server/src/main.ts'), '// A change.\n');
  for (const stage of ['dependencies', 'tools']) {
    const layersOf = async (folder: string): Promise<string> => {
      await buildImage(tag, folder, '--target', stage);
      return docker('inspect', '-f', '{{.RootFS.Layers}}', tag);
    };
    assert.equal(await layersOf(changed), await layersOf(ROOT), `${stage} were installed again`);
    await docker('rmi', '--no-prune', tag);
  }
  return `${(await inImage('du', '-sm', '/app')).split('\t')[0]} MB in /app`;
}

/** One command in the root of the checkout. The token is random, and outlives the containers. */
export async function asWritten(project: Project): Promise<string> {
  const token = async (): Promise<string> => {
    await project.compose('up', '-d', '--wait');
    return project.compose('exec', '-T', 'queen-1', 'sh', '-c', 'cat /shared/*');
  };
  const first = await token();
  const pushed = await pushSome(project);
  await project.compose('down');
  assert.ok((await token()) === first, 'the token changed');
  await assertHolds(project, 2, pushed);
  await project.assertNoneCrashed();
  return 'started twice';
}

/** JWT, HTTPS and mutual TLS together. */
export async function secured(project: Project): Promise<string> {
  const authority = new TestAuthority();
  const server = authority.issue();
  const peer = authority.issue({ names: 'DNS:queen-ts-members' });
  const contents = {
    'jwt-secret': randomBytes(32).toString('hex'),
    'tls.crt': server.cert,
    'tls.key': server.key,
    'peer.crt': peer.cert,
    'peer.key': peer.key,
    'ca.crt': authority.cert,
  };
  const secrets: Record<string, string> = {};
  for (const [name, content] of Object.entries(contents)) {
    secrets[name] = join(project.folder, name);
    await writeFile(secrets[name], content, { mode: 0o644 });
  }
  await project.configure({ overlays: ['jwt.yaml', 'tls.yaml', 'peer-tls.yaml'], secrets });
  await project.compose('up', '-d', '--wait');

  const bearerToken = await project.cli(1, 'token', '--role', 'admin');
  for (const node of NODES) {
    const url = project.urls[node - 1]!.replace('http:', 'https:');
    const options = { url, ca: authority.cert, handleSignals: false };
    await using stranger = new Queen(options);
    await assert.rejects(async () => stranger.queue('q').push({ data: 0 }), { status: 401 });
    await using client = new Queen({ ...options, bearerToken });
    await client.queue('q').push({ data: node });
    assert.notEqual((await project.get(node, '/health'))?.ok, true, 'plain HTTP is served');
  }
  const scrape = `const url = 'https://localhost:6632/metrics/prometheus';
    const authorization = 'Bearer ' + fs.readFileSync('/shared/metrics-token');
    for (const headers of [{}, { authorization }]) console.log((await fetch(url, { headers })).status);
    console.log(await fs.promises.readFile('/shared/raft-token').catch(({ code }) => code))`;
  const asPrometheus = ['-T', '--user=nobody', '--env=NODE_EXTRA_CA_CERTS=/run/secrets/ca.crt'];
  const scraped = await project.compose('exec', ...asPrometheus, 'queen-2', 'node', '-e', scrape);
  assert.equal(scraped, '401\n200\nEACCES');
  const connection = ['--url', 'https://localhost:6632', '--ca', '/run/secrets/ca.crt'];
  await project.cli(1, 'cluster', 'status', ...connection, '--token', bearerToken);
  const handshake = `tls.connect(7400, 'queen-2', { rejectUnauthorized: false }, function () {
    console.log(this.getPeerCertificate().subjectaltname);
    process.exit();
  })`;
  const names = await project.compose('exec', '-T', 'queen-1', 'node', '-e', handshake);
  assert.equal(names, 'DNS:queen-ts-members');
  await project.assertNoneCrashed();

  await project.configure({});
  await assert.rejects(
    project.compose('run', '--rm', '-T', 'queen-1'),
    /served with authentication/,
  );
  return 'every node refuses plain HTTP, a missing token, and a start without jwt.yaml';
}
