// An open pipeline becomes a dead letter. The recordings of releases have real ones; these are tasks whose rows are rewritten.

import { encodeUtf8 } from '@queen-ts/base';
import { BrokerError, DEFAULT_TENANT } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { withLoadedData } from '../../features/jobs/records/data.ts';
import { encodeChange } from '../../features/jobs/records/delta.ts';
import { SIDE, sideKey } from '../../features/jobs/records/keys.ts';
import { JOB_FLAG, encodeJob } from '../../features/jobs/records/record.ts';
import { sealSecret } from '../../features/jobs/records/secrets.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import { completed } from '../../index.ts';
import { openError } from '../../messaging/ack/error-text.ts';
import { readDeadLetterSample } from '../../messaging/dead-letters/sample.ts';
import { EngineDriver, jobsCommand, setMode } from '../../testing.ts';
import { settle } from '../../testing/pop-mode.ts';

const AT = { queue: 'q', group: 'g' };
const flip = (bytes) => bytes.map((it) => it ^ 0x55);
const CIPHER = {
  seal: (plain) => Uint8Array.from([1, ...new Uint8Array(40), ...flip(plain)]),
  opener: { open: (sealed) => flip(sealed.subarray(41)) },
};

function start(mode = 'ordered', options = {}) {
  const driver = new EngineDriver({}, 8);
  const { state } = driver.engine;
  const jobs = state.feature(Jobs);
  const find = (id) => jobs.find(DEFAULT_TENANT, id)!;
  const submit = (item, more = {}) =>
    driver.plan({ ...jobsCommand([item], driver.mintId()), ...more });
  const pop = (queue = 'q') => driver.pop({ ...AT, queue, batch: 1 }).messages[0];
  driver.configure('q', options);
  if (mode === 'pop') setMode(driver, { ...AT, options: { deadLetter: 'off' } });
  const call = (id, { lease, receipt }, child) => {
    const holder = receipt ? { receipt: Float64Array.from(receipt) } : { leaseId: lease };
    const entries = [{ kind: 'call', json: encodeUtf8('{"kind":"call","name":"c"}') }];
    const from = find(id).history?.length ?? 0;
    submit(child, { calls: { id, ...holder, from, suspends: true, entries } });
  };
  const rewrite = (id, change) => {
    const old = find(id);
    const job = { ...old, ...change };
    const bytes = encodeChange({ old, job, dueUs: undefined, row: encodeJob(job) });
    driver.applyEffects([{ kind: 'jobChange', bytes }]);
  };
  const asPipeline = (id, extra) => {
    const { serial, flags } = find(id);
    const value = encodeUtf8(JSON.stringify([[`${id}-child`, find(`${id}-child`).serial]]));
    const key = sideKey(DEFAULT_TENANT, SIDE.CHILDREN, serial);
    driver.applyEffects([{ kind: 'jobSideSet', key, value, dueUs: undefined }]);
    const blockers = Number(jobs.isPending(find(`${id}-child`).serial));
    rewrite(id, { flags: flags & ~JOB_FLAG.DURABLE, step: 1, history: undefined, blockers, extra });
    rewrite(`${id}-child`, { flags: find(`${id}-child`).flags & ~JOB_FLAG.CALLED });
  };
  const pass = (seconds = 2) => {
    const [endUs, before] = [driver.nowUs + seconds * 1e6, driver.entries.length];
    while (driver.engine.nextDeadlineUs() <= endUs) {
      driver.nowUs = Math.max(driver.nowUs, driver.engine.nextDeadlineUs());
      driver.cycle(() => driver.engine.planDue());
    }
    driver.nowUs = Math.max(driver.nowUs, endUs);
    return driver.entries.length - before;
  };
  return {
    driver,
    find,
    submit,
    call,
    pop,
    pass,
    asPipeline: (id, json = '{"n":1}') => asPipeline(id, encodeUtf8(`{"stepState":${json}}`)),
    asSealedPipeline: (id) => {
      rewrite(id, { flags: find(id).flags | JOB_FLAG.SEALED });
      asPipeline(id, sealSecret(state, find(id), 'extra', '{"stepState":"secret"}'));
    },
    /** Submits a job, which calls a child and is suspended. */
    suspend: (id) => {
      submit({ id, payload: id, group: 'g' });
      call(id, pop(), { id: `${id}-child`, queue: 'children', keepSeconds: 1 });
    },
    ack: (message, status = 'completed') =>
      message.receipt
        ? settle(driver, [{ ...message, status }], 'g')
        : driver.ack([{ ...message, partition: message.partitionNumber, status }], 'g'),
    letters: () =>
      driver.deadLetters().map(({ data, error }) => {
        const text = openError(state, DEFAULT_TENANT, error);
        return { data, ...JSON.parse(text.split('\n--- data ---\n')[1] ?? '{}') };
      }),
  };
}

const LETTER = { data: 'a', step: 1, stepState: { n: 1 }, children: ['a-child'] };

describe.each(['ordered', 'pop'])('in %s mode, a pipeline', (mode) => {
  test('fails without a pop, and its child and its partition go on', () => {
    const { suspend, asPipeline, submit, pass, letters, pop, ack, find } = start(mode);
    suspend('a');
    asPipeline('a');
    submit({ payload: 'behind' });
    pass();
    expect([find('a').state, letters()]).toEqual(['failed', [LETTER]]);
    expect(pop()).toMatchObject({ data: 'behind' });
    ack(pop('children'));
    pass(7200);
    expect(find('a-child').state).toBe('completed');
  });

  test('is not delivered for its next step', () => {
    const { suspend, asPipeline, pass, letters, pop, ack } = start(mode);
    suspend('a');
    ack(pop('children'));
    pass(0.5);
    asPipeline('a');
    expect(pop()).toBeUndefined();
    pass();
    expect([letters(), pop()]).toEqual([[LETTER], undefined]);
  });

  test.each([
    ['completes if its worker acks it', true, ['completed', []]],
    ['fails when its lease has ended', false, ['failed', [LETTER]]],
  ])('that runs %s', (_, acks, expected) => {
    const { suspend, asPipeline, pass, letters, pop, ack, find } = start(mode);
    suspend('a');
    ack(pop('children'));
    pass(0.5);
    const message = pop();
    asPipeline('a');
    pass(10);
    expect(find('a').state).toBe('running');
    if (acks) ack(message);
    pass(600);
    expect([find('a').state, letters()]).toEqual(expected);
  });

  test('that is retried fails again, after the messages ahead of it', () => {
    const { driver, suspend, asPipeline, submit, pass, letters, pop, ack, find } = start(mode);
    suspend('a');
    asPipeline('a');
    pass();
    submit({ payload: 'ahead' });
    expect(driver.plan({ kind: 'retryJob', id: 'a', dependents: false }).retried).toBe(true);
    pass();
    expect([pass(60), find('a').state, letters()]).toEqual([0, 'waiting', []]);
    ack(pop());
    expect(pop()).toBeUndefined();
    pass();
    expect([find('a').state, letters()]).toEqual(['failed', [LETTER]]);
  });
});

test('a long state is kept whole, and is in no notice, sample or record', () => {
  const options = { deadLetterNoticeQueue: 'notices' };
  const { driver, suspend, asPipeline, pass, letters, pop, find } = start('ordered', options);
  const stepState = 'private '.repeat(7000);
  suspend('a');
  asPipeline('a', JSON.stringify(stepState));
  pass();
  expect(letters()).toEqual([{ ...LETTER, stepState }]);
  const notice = pop('notices').data.errorMessage;
  const sample = readDeadLetterSample(driver.replica.view(driver.nowUs), { queue: 'q', limit: 9 });
  expect(completed(sample).letters.map(({ error }) => error)).toEqual([notice]);
  expect(notice).toMatch(/^the broker no longer .* its children$/);
  expect(JSON.parse(Buffer.from(withLoadedData(driver.engine.state, find('a')).error))).toBe(
    notice,
  );
});

test('a sealed state waits for its key, and stays sealed in a queue that is no longer encrypted', () => {
  const { driver, suspend, asSealedPipeline, pass, letters, find } = start();
  driver.useCiphers(() => CIPHER);
  suspend('a');
  asSealedPipeline('a');
  const refuse = () => {
    throw new BrokerError('encryption_key_mismatch', '');
  };
  driver.useCiphers(() => ({ ...CIPHER, opener: { open: refuse } }));
  pass();
  expect(find('a').state).toBe('waiting');
  driver.useCiphers(() => CIPHER);
  pass();
  expect(letters()).toEqual([{ ...LETTER, stepState: 'secret' }]);
  expect(Buffer.concat(driver.entries.map((it) => it.payload)).includes('secret')).toBe(false);
});

test('a seek does not run or complete a pipeline that has failed', () => {
  const { driver, suspend, asPipeline, pass, find } = start();
  suspend('a');
  asPipeline('a');
  pass();
  driver.plan({ kind: 'seek', ...AT, target: { kind: 'instant', atUs: 1 } });
  const { messages } = driver.pop({ ...AT, autoAck: true });
  expect([messages.map(({ isJob }) => isJob), find('a').state]).toEqual([[undefined], 'failed']);
});

test('a pipeline that a task calls again fails again', () => {
  const { driver, submit, pop, pass, find, asPipeline, call, ack } = start();
  const callAgain = () => call('task', pop('tasks'), { id: 'a', payload: 'a', group: 'g' });
  submit({ id: 'task', queue: 'tasks' });
  callAgain();
  call('a', pop(), { id: 'a-child', queue: 'children' });
  ack(pop('children'));
  pass(3);
  const message = pop();
  asPipeline('a');
  ack(message, 'dlq');
  pass();
  expect([find('a').state, driver.deadLetters()]).toEqual(['failed', []]);
  callAgain();
  expect(find('a').state).toBe('waiting');
  pass();
  expect([find('a').state, driver.deadLetters().length]).toEqual(['failed', 1]);
});

test('a pipeline waits for room on the disk', () => {
  const { driver, suspend, asPipeline, pass, letters } = start();
  suspend('a');
  asPipeline('a');
  driver.isDiskFull = true;
  pass();
  expect(letters()).toEqual([]);
  driver.isDiskFull = false;
  pass();
  expect(letters()).toEqual([LETTER]);
});

test('a forwarded step and an event are refused, and change nothing', () => {
  const { driver, suspend, asPipeline, submit, find } = start();
  suspend('a');
  asPipeline('a');
  const outcomes = [
    submit({ id: 'new' }, { step: { id: 'a', continues: false } }),
    driver.plan({ kind: 'jobEvent', id: 'a', json: encodeUtf8('{}') }),
  ];
  expect(outcomes.map(({ code }) => code)).toEqual(['bad_request', 'bad_request']);
  expect([find('new'), find('a').history]).toEqual([undefined, undefined]);
});

test('the waiters of a child whose retry was pending are told that it has failed', () => {
  const { driver, submit, pass, pop, ack, find } = start();
  submit({ id: 'child' });
  submit({ id: 'waiter', dependsOn: ['child'] });
  ack(pop(), 'dlq');
  const row = (...key) => ({ kind: 'jobSideSet', key: sideKey(DEFAULT_TENANT, ...key) });
  const { serial } = find('child');
  const retry = { ...row(SIDE.RETRY, 1, serial), value: encodeUtf8('child'), dueUs: driver.nowUs };
  driver.applyEffects([row(SIDE.ENDED, serial), retry]);
  pass();
  expect(find('waiter').state).toBe('failed');
});
