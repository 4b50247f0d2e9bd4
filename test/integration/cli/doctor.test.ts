// doctor and cluster status. The members' facts are those of a real node, changed to show each fault.

import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

const SOUND = {
  role: 'voter',
  reachable: true,
  version: '1.0.0',
  clockSkewMs: 0,
  roundTripMs: 2,
  disk: { usedRatio: 0.1, freeBytes: 1e9, highWatermark: 0.9, full: false },
  openFiles: { used: 50, limit: 65_536 },
  exposure: { address: '0.0.0.0', authenticated: true, open: false },
};

const DOWN = { reachable: false, problem: 'unreachable' };
const LOST = { identityRefused: true, problem: 'identity_refused' };
const NO_LEADER = { leaderId: 0, quorum: { canCommit: false } };

const troubles = (rows) =>
  rows.filter(({ status }) => status !== 'ok').map((it) => `${it.check} ${it.status}`);

async function start() {
  const cli = await startCli();
  const real = await cli.queen.admin.getMembers();
  const hostWith = (third, cluster = {}) => {
    const members = [{}, {}, third].map((it, i) => ({
      ...real.members[0],
      ...SOUND,
      nodeId: i + 1,
      ...it,
    }));
    const quorum = { ...real.quorum, toleratedFailures: 1, ...cluster.quorum };
    const body = { ...real, members, ...cluster, quorum };
    return {
      fetch: (url, init) =>
        url.endsWith('/status/members') ? Response.json(body) : cli.forward(url, init),
    };
  };
  return { ...cli, hostWith };
}

test('each fault of a member is found, and only that', async () => {
  const { run, hostWith } = await start();
  for (const [third, expected, code] of [
    [{}, [], 0],
    [DOWN, ['quorum warn'], 0],
    [{ problem: 'restored' }, ['quorum warn'], 0],
    [{ problem: 'behind' }, ['quorum warn'], 0],
    [{ zoneData: '2025c' }, ['timezones warn'], 0],
    [{ zoneData: '2099a' }, ['timezones warn'], 0],
    [{ numbersUsed: { partition: 0.6 } }, ['counters warn'], 0],
    [{ numbersUsed: { partition: 1 } }, ['counters fail'], 2],
    [{ role: 'learner' }, ['quorum warn'], 0],
    [{ version: '1.1.0' }, ['versions warn'], 0],
    [{ clockSkewMs: -5000 }, ['clocks warn'], 0],
    [{ clockSkewMs: 1200, roundTripMs: 1400 }, [], 0],
    [{ disk: { ...SOUND.disk, usedRatio: 0.85 } }, ['disks warn'], 0],
    [{ disk: { ...SOUND.disk, usedRatio: 0.95, full: true } }, ['disks fail'], 2],
    [{ openFiles: { used: 50, limit: 1024 } }, ['files warn'], 0],
    [{ exposure: { address: '0.0.0.0', open: true } }, ['authentication warn'], 0],
  ]) {
    const result = await run('doctor -o json', hostWith(third));
    expect([troubles(JSON.parse(result.out)), result.code]).toEqual([expected, code]);
  }
  expect((await run('doctor --strict', hostWith(DOWN))).code).toBe(2);
});

test('names only the full disk, although every member reports that pushes are refused', async () => {
  const { run, hostWith } = await start();
  const disk = (usedRatio) => ({ ...SOUND.disk, lowWatermark: 0.8, usedRatio, full: true });
  const members = [0.1, 0.95].map((used, i) => ({ ...SOUND, nodeId: i + 1, disk: disk(used) }));
  const rows = JSON.parse((await run('doctor -o json', hostWith({}, { members }))).out);
  expect(rows.find(({ check }) => check === 'disks').detail).toMatch(
    /^pushes are refused: node 2 is 95% full \([^)]*\)$/,
  );
});

test('status shows a conversion only while it runs', async () => {
  const { run, hostWith } = await start();
  const status = async (third) => (await run('cluster status', hostWith(third))).out;
  expect(await status({ convertedRatio: 0.999 })).toMatch(/^Converting:? +node 3 at 99%$/m);
  expect(await status({})).not.toContain('Converting');
});

test('old zone data is found also when all members have the same', async () => {
  const { json, hostWith } = await start();
  const members = [{ ...SOUND, nodeId: 1, zoneData: '2025c' }];
  expect(troubles(await json('doctor', hostWith({}, { members })))).toContain('timezones warn');
});

test('an ambiguous cron expression is refused, and a stored one is found', async () => {
  const { run, json, hostWith } = await start();
  const put = (cron) => run([...'schedule put s q -d 1 --cron'.split(' '), cron]);
  expect((await put('0 12 * * ? *')).error).toContain('"0 12 * * *"');
  expect((await put('0 0 */2 * MON')).error).toContain('either day field');
  await put('0 0 * * MON');
  const host = hostWith({});
  expect(troubles(await json('doctor', host))).toEqual([]);
  const stored = { schedules: [{ name: 's', warning: 'either day field' }], nextAfter: null };
  const fetch = (url, init) =>
    url.includes('/schedules') ? Response.json(stored) : host.fetch(url, init);
  expect(troubles(await json('doctor', { fetch }))).toEqual(['schedules warn']);
});

test('a compacted topic whose retention.ms has set its retention is found', async () => {
  const { run, json, queen, hostWith } = await start();
  await run(
    'queue configure t kafkaPartitions=1 kafkaCleanup=true retentionEnabled=true retentionSeconds=1',
  );
  await queen.admin.setKafkaConfigs('t', { 'cleanup.policy': 'compact', 'retention.ms': '1000' });
  const found = async () => JSON.stringify(await json('doctor', hostWith({})));
  expect(await found()).toContain('t retentionSeconds=0');
  await run('queue configure t retentionSeconds=0');
  expect(await found()).not.toContain('only compacted');
});

test('without a leader, status and doctor still report, and exit with 2', async () => {
  const { run, hostWith } = await start();
  for (const line of ['cluster status', 'doctor']) {
    const { code, out } = await run(line, hostWith({}, NO_LEADER));
    expect([code, out]).toEqual([2, expect.stringContaining('no leader')]);
  }
});

test('a voter that has lost its data is not counted, and the advice fits how many have', async () => {
  const { run, hostWith } = await start();
  const quorumOf = async (host) => JSON.parse((await run('doctor -o json', host)).out)[0];
  expect(await quorumOf(hostWith(LOST, { quorum: { toleratedFailures: 0 } }))).toMatchObject({
    status: 'warn',
    detail: '2 of 3 voters up, tolerates 0 failures; node 3 without its data',
    fix: expect.stringContaining('`queen-ts cluster replace 3`'),
  });
  expect((await run('cluster status', hostWith(LOST))).out).toMatch(/^3 .* identity_refused$/m);
  const members = [{}, LOST, LOST].map((it, i) => ({ ...SOUND, nodeId: i + 1, ...it }));
  const quorum = { canCommit: false, needsRecovery: true };
  expect(await quorumOf(hostWith({}, { members, leaderId: 0, quorum }))).toMatchObject({
    status: 'fail',
    detail: 'no leader, 1 of 3 voters up; node 2, 3 without their data',
    fix: expect.stringMatching(/^Too few .*`queen-ts recover`/),
  });
});

test('a node that reaches nobody says that it may be cut off, and advises no recovery', async () => {
  const { run, hostWith } = await start();
  const members = [{ local: true }, DOWN, DOWN].map((it, i) => ({
    ...SOUND,
    nodeId: i + 1,
    ...it,
  }));
  const { out, code } = await run('doctor', hostWith({}, { ...NO_LEADER, members }));
  expect([code, out]).toEqual([2, expect.stringContaining('this node may be cut off')]);
  expect(out).not.toContain('recover');
});

test('members that wait for the only complete log say so', async () => {
  const { run, hostWith } = await start();
  const behind = { problem: 'behind' };
  const members = [behind, behind, DOWN].map((it, i) => ({ ...SOUND, nodeId: i + 1, ...it }));
  const { out } = await run('doctor', hostWith({}, { ...NO_LEADER, members }));
  expect(out).toMatch(/node 1, 2 missing committed entries[^]*wait for a member that has/);
});

test('a leader that cannot commit fails both commands, and no queue is asked for', async () => {
  const { run, hostWith } = await start();
  const host = hostWith({ problem: 'restored' }, { quorum: { canCommit: false } });
  const fetch = (url, init) =>
    url.endsWith('/members') ? host.fetch(url, init) : expect.fail(url);
  for (const line of ['cluster status', 'doctor']) {
    const { code, out } = await run(line, { fetch });
    expect([code, out]).toEqual([2, expect.stringContaining('the leader cannot commit')]);
  }
});

test('the findings of the members are printed before a queue is asked for', async () => {
  const { run, hostWith } = await start();
  const host = hostWith({});
  let printed = '';
  let printedFirst;
  await run('doctor', {
    writeOut: (text) => (printed += text),
    fetch: (url, init) => {
      if (!url.endsWith('/members')) printedFirst ??= printed;
      return host.fetch(url, init);
    },
  });
  expect(printedFirst).toMatch(/quorum +ok[^]*standby/);
});

test('a broker that does not report its quorum is not judged by a count of members', async () => {
  const { run, hostWith, queen } = await start();
  const host = hostWith({});
  const older = { ...(await queen.admin.getMembers()), quorum: undefined };
  const fetch = (url, init) =>
    url.endsWith('/members') ? Response.json(older) : host.fetch(url, init);
  const { code, out } = await run('cluster status', { fetch });
  expect([code, out]).toEqual([0, expect.stringContaining('older than the command line')]);
});

test('doctor skips the queues when it asks a member that has lost its data', async () => {
  const { json, hostWith } = await start();
  const members = [{}, {}, { local: true, ...LOST }].map((it, i) => ({
    ...SOUND,
    nodeId: i + 1,
    ...it,
  }));
  expect((await json('doctor', hostWith({}, { members }))).at(-1)).toMatchObject({
    status: 'skip',
    detail: expect.stringContaining('ask another member'),
  });
});

test('a queue without retention or consumer is found until it has them', async () => {
  const { broker, run, json, hostWith } = await start();
  await run('push q -d 1');
  await broker.clock.advance(61_000);
  expect(troubles(await json('doctor', hostWith({})))).toEqual([
    'retention warn',
    'consumers warn',
    'retries info',
  ]);
  await run('queue configure q retentionEnabled=true completedRetentionSeconds=86400');
  await run('pop q --ack');
  expect(await run('doctor --strict', hostWith({}))).toMatchObject({
    code: 0,
    out: expect.stringMatching(/retries +info +q gives up[^]*preset=jobs/),
  });
  await run('queue configure q preset=jobs');
  expect(troubles(await json('doctor', hostWith({})))).toEqual([]);
});

test('time stamps that are a minute from the wall clock are reported with their cure', async () => {
  const { run, hostWith } = await start();
  const clocks = async (clusterClockOffsetMs) => {
    const { out } = await run(
      'doctor -o json',
      hostWith({ clusterClockOffsetMs }, { leaderId: 3 }),
    );
    return JSON.parse(out).find(({ check }) => check === 'clocks');
  };
  for (const ms of [60_000, -60_000, null, undefined]) expect((await clocks(ms)).status).toBe('ok');
  expect(await clocks(86_400_000)).toMatchObject({
    status: 'warn',
    detail: expect.stringContaining('86400 s ahead'),
    fix: expect.stringContaining('queen-ts cluster reset-clock'),
  });
  expect(await clocks(-61_000)).toMatchObject({
    status: 'warn',
    fix: expect.stringContaining('catches up'),
  });
});

test('reset-clock asks first, and leaves a right clock alone', async () => {
  const { run, json } = await start();
  expect(await run('cluster reset-clock')).toMatchObject({
    code: 1,
    error: expect.stringContaining('--yes'),
  });
  expect(await json('cluster reset-clock --yes')).toMatchObject({ movedMs: 0 });
});

test('doctor warns before the state budget is full, and names who holds it', async () => {
  const { queen, json } = await startCli({ QUEEN_STATE_MAX_BYTES: 100_000 });
  const after = async (key: string, length: number) => {
    await queen.kv.put('sessions', key, 'x'.repeat(length), { forever: true });
    return (await json('doctor')).find(({ check }) => check === 'state');
  };
  expect((await after('a', 50_000)).status).toBe('ok');
  expect(await after('b', 35_000)).toMatchObject({
    status: 'warn',
    detail: expect.stringMatching(
      /The default tenant holds 83.1 KiB.*KV namespace sessions \(83.1 KiB/,
    ),
    fix: expect.stringContaining('QUEEN_STATE_MAX_BYTES'),
  });
  expect((await after('c', 14_000)).status).toBe('fail');
});
