// `npm run chaos:aged`: three members with default settings begin on a release, and are upgraded under load.
// They then meet backups, deletions, erasures and faults at once. Exit code 1 unless everything was judged and holds.

import { SeededRng } from '@queen-ts/base';
import { reservePort } from '@queen-ts/base/testing';
import { Postgres } from '@queen-ts/bench/postgres';
import { positiveNumber, readToolOptions, wholeNumber } from '@queen-ts/bench/tool-options';
import { cp, rm, rmdir, statfs, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { makeDataDir } from '../../../support/broker-process.ts';
import { LoopDisk } from '../../../support/loop-disk.ts';
import { findObstacle, runTool } from '../../../support/mount.ts';
import { freshSeed } from '../../../support/seeds.ts';
import { buildRelease } from '../../../upgrade/build-release.ts';
import { RELEASES } from '../../../upgrade/releases.ts';
import { formatReport } from '../chaos/report.ts';
import { isGreen, runChaos } from '../chaos/run.ts';
import type { WorkloadKind } from '../chaos/workloads.ts';
import { MemberCluster } from '../harness/member-cluster.ts';
import { Findings } from '../history/verdict.ts';
import { KafkaWorkload } from '../workloads/kafka-workload.ts';
import { TimerWorkload } from '../workloads/timer-workload.ts';
import { Backups } from './backups.ts';
import { damage, deletions, fullDisk } from './chores.ts';
import { Elections } from './elections.ts';
import { Entities } from './entities.ts';
import type { Shape } from './entity-queue.ts';
import { agedFaults } from './faults.ts';
import { Jobs } from './jobs.ts';
import { Ledger } from './ledger.ts';
import { createMemoryGroup, describePressure } from './memory-group.ts';
import { OutboxWorkload } from './outbox.ts';
import { Pool } from './pool.ts';
import { planStandby } from './standby.ts';
import { Tasks } from './tasks.ts';

const GIB = 2 ** 30;
const MEMBERS = [1, 2, 3];
const IS_UNSHARED = 'QUEEN_TEST_UNSHARED';

const { minutes, rate, seed, holdSeconds, memoryBytes, workers, from } = readToolOptions(
  'npm run chaos:aged -- [options]',
  {
    minutes: { type: 'string', default: '60', what: 'length of the load' },
    rate: {
      type: 'string',
      default: '2000',
      what: 'messages per second of the queue with retention',
    },
    'hold-seconds': { type: 'string', default: '600', what: 'QUEEN_RAFT_PURGE_HOLD_S' },
    'memory-mib': { type: 'string', default: '1024', what: 'memory limit of each member' },
    workers: { type: 'string', default: '0', what: 'HTTP worker threads of each member' },
    from: { type: 'string', default: RELEASES.at(-1)!, what: 'commit of the first release' },
    seed: { type: 'string', what: 'seed of the choices; otherwise a random one' },
  },
  (values) => ({
    from: values.from,
    minutes: positiveNumber('minutes', values.minutes),
    rate: wholeNumber('rate', values.rate, 100),
    seed: values.seed === undefined ? freshSeed() : wholeNumber('seed', values.seed, 0),
    holdSeconds: wholeNumber('hold-seconds', values['hold-seconds'], 0),
    memoryBytes: wholeNumber('memory-mib', values['memory-mib'], 512) * 2 ** 20,
    workers: wholeNumber('workers', values.workers, 0),
  }),
);

// In a mount namespace of its own, the disk goes with the processes, however they end.
const hasDisk = !(await findObstacle('full disk', async () => {
  await runTool('unshare', '--mount', 'losetup', '--find');
}));
if (hasDisk && process.env[IS_UNSHARED] === undefined) {
  const command = ['unshare', '--mount', process.execPath, ...process.execArgv];
  const environment = { ...process.env, [IS_UNSHARED]: '1' };
  process.execve!('/usr/bin/env', ['env', ...command, ...process.argv.slice(1)], environment);
}

const seconds = Math.ceil(minutes * 60);
const upgrade = Promise.withResolvers<void>();
const timing = { gapMs: 100 * seconds, upgraded: upgrade.promise };
const kept: Shape = {
  name: 'kept',
  partitions: 100_000,
  // Few large messages reach the size without using up the CPU.
  rate: rate / 4,
  hashBytes: 5632,
  encoding: 'base64',
  keptSeconds: 0,
};
const keptSeconds = Math.ceil(seconds / 5);
const expiring: Shape = {
  ...kept,
  name: 'expiring',
  rate,
  hashBytes: 128,
  encoding: 'hex',
  keptSeconds,
};

// Three members, a standby, two chains of the continuous backup and a full one must stay below the disk's high watermark.
const neededBytes = 10 * kept.hashBytes * kept.rate * seconds;
const { bavail, bsize } = await statfs(tmpdir());
if (bavail * bsize < neededBytes) {
  const [needed, free] = [neededBytes, bavail * bsize].map((bytes) => Math.round(bytes / 1e9));
  say(`this run needs ${needed} GB in ${tmpdir()}, which has ${free}: lower --rate or --minutes`);
  process.exit(1);
}

say(`seed ${seed}: the choices repeat, the timing does not`);
const rng = new SeededRng(seed);
// The server ends with this process.
const database = await (await Postgres.create()).database();
const folder = await makeDataDir();
const kafkaAddresses: string[] = [];
for (const _ of MEMBERS) kafkaAddresses.push(`127.0.0.1:${await reservePort()}`);
const cluster = await MemberCluster.found({
  size: MEMBERS.length,
  checkout: await buildRelease(from),
  environment: {
    QUEEN_RAFT_PURGE_HOLD_S: String(holdSeconds),
    QUEEN_MEMORY_LIMIT_BYTES: String(memoryBytes),
    QUEEN_HTTP_WORKERS: String(workers),
    QUEEN_KAFKA_EMBEDDED: 'true',
  },
  environmentOf: Object.fromEntries(
    MEMBERS.map((id, i) => [id, { QUEEN_KAFKA_ADDR: kafkaAddresses[i]! }]),
  ),
});
const disk = hasDisk ? await moveToOwnDisk(3) : undefined;
// The limits apply from each member's next start, which is its upgrade.
try {
  for (const id of MEMBERS) cluster.member(id).cgroup = await createMemoryGroup(memoryBytes);
} catch (error) {
  say(`the kernel does not enforce --memory-mib: ${(error as Error).message}`);
}
const elections = new Elections(cluster);
const standby = await planStandby(cluster.urls);
// A full disk would end the standby's hold on the log while it is seeded, so everything else begins afterwards.
let seeded: Promise<void> | undefined;
const onUpgrade = () => (seeded ??= standby.seed().finally(upgrade.resolve));
const startMs = performance.now();
process.on('SIGUSR2', () => void Promise.all(MEMBERS.map(saveLog)));
const announce = (text: string): void =>
  say(`${Math.round((performance.now() - startMs) / 1000)} s  ${text}`);
Findings.listener = (detail) => announce(`FAIL: ${detail}`);
try {
  const report = await runChaos({
    cluster,
    kafkaAddresses,
    workloads: workloads(),
    faults: agedFaults(timing.gapMs, workers, elections, onUpgrade),
    durationMs: 1000 * seconds,
    rng,
    fork: () => new SeededRng(rng.u32()),
    onFault: (name, { evidence }) => announce(`${name}: ${evidence}`),
  });
  say(`\n${formatReport(report)}`);
  process.exitCode = isGreen(report) ? 0 : 1;
} catch (error) {
  say(inspect(error));
  process.exitCode = 1;
}
for (const id of MEMBERS) {
  await cluster.member(id).kill();
  const { cgroup, dataDirectory } = cluster.member(id);
  say(`member ${id}: ${await runTool('du', '-sh', dataDirectory)}`);
  if (cgroup !== undefined) {
    say(`member ${id}: ${await describePressure(cgroup)}`);
    await rmdir(cgroup);
  }
  if (process.exitCode !== 0) await saveLog(id);
}
await standby.node.dispose();
await disk?.dispose();
await cluster.dispose();
// A backup may write to the folder for as long as a member runs.
await rm(folder, { recursive: true, maxRetries: 10 });
// A workload that did not settle may still have clients running.
process.exit();

function say(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function saveLog(id: number): Promise<void> {
  await writeFile(`${folder}-${id}.log`, cluster.member(id).log);
  say(`the log of member ${id} is in ${folder}-${id}.log`);
}

function workloads(): WorkloadKind[] {
  const entities = (shape: Shape): WorkloadKind => ({
    name: shape.name,
    make: (context, { urls }) => new Entities(context, urls, timing, shape),
  });
  return [
    entities(kept),
    entities(expiring),
    { name: 'timers', make: (context) => new TimerWorkload(context) },
    {
      name: 'kafka',
      make: (context, { urls }) =>
        new KafkaWorkload({ ...context, mayFillDisk: hasDisk }, urls, kafkaAddresses),
    },
    { name: 'ledger', make: (context, { urls }) => new Ledger(context, urls, timing) },
    { name: 'jobs', make: (_, { urls }) => new Jobs(urls, timing) },
    { name: 'pool', make: (context, { urls }) => new Pool(urls, timing, context.rng()) },
    { name: 'tasks', make: (_, { urls }) => new Tasks(urls, timing) },
    { name: 'outbox', make: (context, { urls }) => new OutboxWorkload(context, urls, database) },
    deletions(timing, { ...kept, name: 'deleted', partitions: 1000 }),
    ...(hasDisk ? [fullDisk(timing, cluster.member(3))] : []),
    {
      name: 'backups',
      make: (context, { earlier }) =>
        new Backups(context, { cluster, timing, folder, workloads: earlier }),
    },
    { name: 'elections', make: () => elections },
    standby.workload,
    // It comes last, because the final reads may be the first to meet the damage.
    damage(timing, cluster.member(1 + (seed % MEMBERS.length))),
  ];
}

/** The disk has room for three times the payloads that are kept. */
async function moveToOwnDisk(id: number): Promise<LoopDisk> {
  const member = cluster.member(id);
  const copy = join(folder, 'copy');
  const own = await LoopDisk.create(4 * GIB + 4 * kept.hashBytes * kept.rate * seconds);
  await member.kill();
  await cp(member.dataDirectory, copy, { recursive: true });
  // Otherwise its file would keep the space of every deleted segment.
  await own.mount(member.dataDirectory, '-o', 'discard');
  await cp(copy, member.dataDirectory, { recursive: true });
  await member.start();
  await cluster.healthy();
  return own;
}
