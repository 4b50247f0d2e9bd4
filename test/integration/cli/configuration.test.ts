// `export`, `apply --check` and the test broker's `config`, on queues, groups and schedules.

import { JsonText } from '@queen-ts/client';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

const KEY = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
const PAYLOAD = '{"f":9.50,"2":"b: #\\n","id":12345678901234567890,"<<":[null]}';

async function configured() {
  const cli = await startCli();
  const { queen } = cli;
  for (const name of ['007', 'null', 'a: b #c', 'x\u009by']) await queen.queue(name).send(1);
  await queen.queue('q').config({ namespace: 'shop', leaseTime: 9 }).create();
  await queen.queue('q').group('g').setMode('pop', { maxDeliveries: 5 });
  await queen.admin.setLimits('q', 'h', { rate: { count: 10, perMs: 1000 } });
  await queen.admin.setLimits('q', null, { maxInFlight: 3 });
  await queen.schedules.put('a', {
    queue: 'q',
    cron: '*/5 9 * * *',
    timezone: 'Europe/Rome',
    headers: { n: '1' },
    payload: new JsonText(PAYLOAD),
  });
  await queen.schedules.put('b', { queue: 'q', every: '90m', partition: 7, payload: null });
  const { out } = await cli.run('export');
  return { ...cli, text: out, file: cli.file(out) };
}

test('an export makes another broker, and a test broker, equal to the first', async () => {
  const { run, text, file } = await configured();
  expect(text).toContain(`payload: ${PAYLOAD}\n`);
  expect(text.match(/kind: Group/g)).toHaveLength(3);
  expect(await run(`apply -f ${file} --check`)).toMatchObject({ code: 0 });
  const other = await startCli();
  expect(await other.run(`apply -f ${file} --check`)).toMatchObject({ code: 1 });
  expect((await other.run('export')).out).toBe('');
  expect(await other.run(`apply -f ${file}`)).toMatchObject({ code: 0 });
  expect((await other.run('export')).out).toBe(text);
  await using broker = await createTestBroker({ config: file });
  expect(await broker.client.queue('q').group('g').getMode()).toMatchObject({
    mode: 'pop',
    options: { maxDeliveries: 5 },
  });
  expect((await broker.client.schedules.get('b')).everyMs).toBe(5_400_000);
});

test('--check names each drift, and apply removes it', async () => {
  const { run, queen, text, file } = await configured();
  await queen.queue('q').group('g').setMode('pop', { invisibleMs: 5000 });
  await queen.admin.setLimits('q', 'h', {});
  await queen.schedules.put('b', { queue: 'q', every: '90m', partition: 7, payload: 1 });
  const { code, out } = await run(`apply -f ${file} --check`);
  expect([code, out]).toEqual([
    1,
    expect.stringMatching(/invisibleMs: 5000 -> none[^]*limits.rate: none ->[^]*payload/),
  ]);
  await run(`apply -f ${file}`);
  expect((await run('export')).out).toBe(text);
});

test.each([
  ['{ kind: Group, queue: q, name: g, limit: {} }', 'unexpected field "limit"'],
  ['{ kind: Group, queue: q, name: g, options: { retryLimit: 1 } }', 'options need mode: pop'],
  ['{ kind: Group, queue: typo, name: g, mode: pop }', 'there is no queue "typo"'],
  ['{ kind: Schedule, queue: q, name: s, payload: 1 }', 'a schedule needs either cron or every'],
  ['{ kind: Schedule, queue: q, name: s, every: 1m, payload: 007 }', '007 is no JSON number'],
  ['{ kind: Schedule, queue: q, name: s, cron: 61 * * * *, payload: 1 }', 'cron'],
  ['{ name: r, options: { backoffJitterPercent: 500 } }', 'backoffJitterPercent'],
  ['{ name: r, kafkaConfigs: { cleanup.policy: compact } }', 'kafkaConfigs needs'],
  ['{ name: r, options: { kafkaPartitions: 1 }, kafkaConfigs: { a: 1 } }', 'unknown topic config'],
  [
    '{ name: r, options: { kafkaPartitions: 1 }, kafkaConfigs: { queen.keys: ignore } }',
    'queen.keys',
  ],
  ['{ name: r s, options: { kafkaPartitions: 2 } }', 'kafkaPartitions needs'],
  ['{ name: r, options: { deadLetterNoticeQueue: r } }', 'deadLetterNoticeQueue'],
  [
    '{ kind: Group, queue: q, name: g, mode: pop, options: { maxInFlight: 9, maxUnsettled: 2 } }',
    'maxUnsettled (2)',
  ],
  ['{ kind: Group, queue: q, name: g, limits: { maxInFlight: 99999999999 } }', 'maxInFlight'],
])('%s changes nothing', async (object, problem) => {
  const { run, ...cli } = await startCli();
  const file = cli.file(`- name: q\n- ${object}`);
  for (const flag of [' --dry-run', ''])
    expect((await run(`apply -f ${file}${flag}`)).error).toContain(`line 2: ${problem}`);
  expect((await run('export')).out).toBe('');
  await expect(createTestBroker({ config: file })).rejects.toThrow(problem);
});

test('a change of mode with messages in flight changes nothing else', async () => {
  const { run, queen, file } = await startCli();
  await queen.queue('q').send(1);
  await queen.queue('q').group('g').pop();
  const path = file('- name: other\n- { kind: Group, queue: q, name: g, mode: pop }');
  expect((await run(`apply -f ${path}`)).error).toContain('line 2: messages are in flight');
  expect((await run('export')).out).not.toContain('other');
});

test('a value that the broker lowers is shown as stored, and is no drift', async () => {
  const { run, file } = await startCli();
  const path = file('{ name: q, options: { minPopWaitTime: 999999 } }');
  expect((await run(`apply -f ${path}`)).out).toContain('0 -> 60000');
  expect(await run(`apply -f ${path} --check`)).toMatchObject({ code: 0 });
});

test('encryption ends only if a file or a call says so', async () => {
  const { run, queen } = await startCli(KEY);
  const isEncrypted = async () => (await queen.admin.getQueue('q')).options.encryptionEnabled;
  await queen.queue('q').config({ encryptionEnabled: true }).create();
  const input = '{ name: q, options: { leaseTime: 5 } }';
  expect(await run('apply -f -', { input })).toMatchObject({ code: 0, error: '' });
  expect(await run('apply -f - --check', { input })).toMatchObject({ code: 0 });
  expect(await isEncrypted()).toBe(true);
  await queen.queue('q').create({ mode: 'replace' });
  expect(await isEncrypted()).toBe(true);
  await run('apply -f -', { input: '{ name: q, options: { encryptionEnabled: false } }' });
  expect(await isEncrypted()).toBe(false);
});

test('the broker also checks the options that a file resets', async () => {
  const { run, queen } = await startCli({ ...KEY, QUEEN_ENCRYPTION_FORBID_OFF: 'true' });
  await queen.queue('q').config({ encryptionEnabled: true }).create();
  const input = '{ name: q, options: { encryptionEnabled: false } }';
  const { error } = await run('apply -f - --dry-run', { input });
  expect(error).toContain('QUEEN_ENCRYPTION_FORBID_OFF');
});

test.each(['--check', '--dry-run'])('%s does not report a change as made', async (flag) => {
  const { run, queen } = await startCli();
  await queen.queue('q').config({ leaseTime: 9 }).create();
  const { out } = await run(`apply -f - ${flag}`, { input: '[{ name: q }, { name: r }]' });
  expect(out).toMatch(/q +would configure .*\nr +would create /);
});
