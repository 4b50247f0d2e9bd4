// Scenarios that stop all writes on purpose. They follow deploy/README.md, and run without load.

import assert from 'node:assert/strict';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram } from '@queen-ts/bench/programs';
import { CLIENTS, POD_FOLDER, startPushes } from './clients.ts';
import { apply, exec, get, helm, helmWithValues, kubectl, until } from './namespace.ts';
import { CHART, Release, ROOT } from './release.ts';

const CONTROLLER = 'system:serviceaccount:kube-system:statefulset-controller';
const ORDINALS = [0, 1, 2];
const S3_TARGET = 's3://acme/queen';

/** In the order in which they run on one release of three members. */
export const OUTAGES: Readonly<Record<string, (release: Release) => Promise<void>>> = {
  reinstall,
  recover,
  restore,
  'restore-s3': restoreFromS3,
  standby,
};

/** The rollout guard must still follow the budget after an uninstall, and after it was switched off. */
async function reinstall(release: Release): Promise<void> {
  const { name } = release;
  const values = await helm('get', 'values', name, '-o', 'yaml');
  await helm('uninstall', name);
  await membersStopped(release);
  await helmWithValues(values, 'install', name, join(ROOT, CHART));
  await release.rolledOut();

  const guardIs = (wanted: 'open' | 'closed') =>
    until(`the guard to be ${wanted}`, async () => {
      const deletion = ['delete', 'pod', `${name}-2`, '--dry-run=server', '--as', CONTROLLER];
      const outcome = await kubectl(...deletion).catch(String);
      return outcome.includes(wanted === 'open' ? 'deleted' : 'another member is down');
    });
  const restart = await release.takeDown(0);
  await guardIs('closed');
  await release.upgrade('rolloutGuard.enabled=false');
  await guardIs('open');
  await release.upgrade('rolloutGuard.enabled=true');
  await guardIs('closed');
  await restart();
  await guardIs('open');
}

/** Pods 0 and 1 lose their volumes, and pod 2 becomes the new cluster. */
async function recover(release: Release): Promise<void> {
  // The leader has every acknowledged message.
  await release.cli('cluster', 'transfer', '3');
  await Promise.all([release.takeDown(0), release.takeDown(1)]);
  await rebuildFrom(release, 2, (pod) =>
    exec(pod, 'queen-ts', 'recover', '--dir', '/data/node', '--yes'),
  );
}

/** The CronJob takes backups and keeps the newest, which then replaces a healthy cluster. */
async function restore(release: Release): Promise<void> {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  await apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'backups' },
    spec,
  });
  await release.upgrade('backup.enabled=true,backup.existingClaim=backups,backup.keep=1');
  for (const name of ['first', 'second']) {
    await kubectl('create', 'job', name, `--from=cronjob/${release.name}-backup`);
    await kubectl('wait', '--for=condition=Complete', `job/${name}`, '--timeout=3m');
  }
  await pushSome(release, 'after-the-backup');
  release.stored['after-the-backup'] = 0;
  await rebuildFrom(release, 0, async (pod) => {
    const file = (await exec(pod, 'ls', '-I', 'lost+found', '/backups')).trim();
    assert.match(file, /^queen-ts-\d{8}T\d{6}Z\.backup$/);
    await restoreIn(pod, `/backups/${file}`);
  });
}

/** The continuous backup writes to SeaweedFS, which runs beside the clients. */
async function restoreFromS3(release: Release): Promise<void> {
  // `kubectl cp` would copy a symbolic link as a link.
  const weed = realpathSync(findProgram('weed', 'QUEEN_TEST_SEAWEEDFS'));
  await kubectl('cp', weed, `${CLIENTS}:${POD_FOLDER}/weed`);
  const variables = [
    'AWS_ACCESS_KEY_ID=backup',
    `AWS_SECRET_ACCESS_KEY=${crypto.randomUUID()}`,
    'AWS_EC2_METADATA_DISABLED=true',
    `AWS_ENDPOINT_URL=http://${(await get('pod', CLIENTS)).status.podIP}:8333`,
  ];
  const shell = (script) =>
    exec(CLIENTS, 'env', ...variables, 'sh', '-c', `cd ${POD_FOLDER}; ${script}`);
  await shell(
    'chmod +x weed; ./weed server -s3 -ip=127.0.0.1 -s3.ip.bind=0.0.0.0 -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=32 >weed.log 2>&1 & echo $! >weed.pid',
  );
  await until('the bucket', () =>
    shell(
      'echo s3.bucket.create -name acme | timeout 20 ./weed shell -master 127.0.0.1:9333 | grep created',
    ),
  );
  await kubectl(
    'create',
    'secret',
    'generic',
    's3',
    ...variables.map((it) => `--from-literal=${it}`),
  );
  await release.upgrade(
    ['enabled=true', 's3Secret=s3', `target=${S3_TARGET}`]
      .map((it) => `backup.continuous.${it}`)
      .join(),
  );
  const covers = async () => {
    const now = (await shell('date -u +%FT%T.%3NZ')).trim();
    await until(
      'the backup',
      async () =>
        JSON.parse(await shell(`queen-ts backup list ${S3_TARGET} -o json`)).at(-1).until > now,
    );
  };
  await covers();
  await pushSome(release, 'in-an-increment');
  await covers();
  await rebuildFrom(release, 1, (pod) => restoreIn(pod, S3_TARGET));
  await release.upgrade('backup.continuous.enabled=false');
  await shell('kill $(cat weed.pid)');
}

/** A second release follows the first, and takes over. The first then goes on alone. */
async function standby(source: Release): Promise<void> {
  const other = new Release('queen-ts-standby', source.image);
  await other.install([
    'standby.existingSecret=link',
    `jwt.existingSecret=${source.name}-jwt`,
    `standby.source={http://${source.name}:6632}`,
  ]);
  await pushSome(source, 'copied');
  const urls = (await other.pods()).map(({ status }) => `http://${status.podIP}:6632`);
  await source.cli('standby', 'switch', '--to', urls.join(), '--yes');
  await pushSome(other, 'after-the-switch');
  await other.verify({ ...source.stored, ...other.stored });
  await helm('uninstall', other.name);
  await source.cli('standby', 'unfence', '--force', '--yes');
}

async function pushSome(release: Release, queue: string): Promise<void> {
  const { durationsMs, more, stop } = startPushes(release.name, queue);
  await more();
  await stop();
  release.stored[queue] = durationsMs.length;
}

async function restoreIn(pod: string, backup: string): Promise<void> {
  await exec(pod, 'mv', '/data/node', '/data/old');
  await exec(pod, 'queen-ts', 'backup', 'restore', backup, '--dir', '/data/node');
}

/** Stops the members, lets `work` make a cluster of one on a volume, and adds the others empty. */
async function rebuildFrom(
  release: Release,
  ordinal: number,
  work: (pod: string) => Promise<unknown>,
): Promise<void> {
  await release.upgrade(`maintenance.enabled=true,maintenance.ordinal=${ordinal}`);
  await membersStopped(release);
  const pod = `${release.name}-maintenance-${ordinal}`;
  await until(pod, () => exec(pod, 'true'));
  await work(pod);
  const others = ORDINALS.filter((it) => it !== ordinal);
  await kubectl('delete', 'pvc', ...others.map((it) => `data-${release.name}-${it}`));
  await release.upgrade('maintenance.enabled=false');
  await until('the first member', () => release.membership());
  for (const other of others) await release.addMember(other);
}

async function membersStopped(release: Release): Promise<void> {
  await until('every member to stop', async () => (await release.pods()).length === 0);
}
