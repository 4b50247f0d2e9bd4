// What `apply` makes of the slips and spellings of files that people type.

import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

const json = (payload: string) =>
  `[{"name": "q"},\n{"kind": "Schedule", "name": "s", "queue": "q", "every": "1h", "payload":\n${payload}}]`;
const yaml = (lines: string) => `kind: Schedule\nname: s\nqueue: q\n${lines}\n`;

test.each([
  [json('{\n// note\n"dryRun": true, "url": "http://a/*b*/"}'), '.json'],
  [json('{"dryRun": true // it\'s "a" note\n, "url": /* b\nc */ "http://a/*b*/",}'), '.jsonc'],
  [`// note\n${json("{dryRun: True, 'url': 'http://a/*b*/'}")}`, ''],
])('the comments of %j are skipped', async (content, suffix) => {
  const { run, file, queen } = await startCli();
  expect(await run(`apply -f ${file(content, suffix)}`)).toMatchObject({ code: 0 });
  expect((await queen.schedules.get('s')).payload).toEqual({ dryRun: true, url: 'http://a/*b*/' });
});

test.each([
  [json('{"a": None}'), '.json', 'line 3: None is not JSON'],
  [json('[undefined]'), '', 'line 3: undefined is not JSON'],
  [json('[1\n2]'), '.json', 'line 3: 1 is not JSON: check the commas'],
  [json('{"a"}'), '.json', 'line 3: a has no value'],
  [json('{"a": }'), '.json', 'line 3: a value is missing'],
  [json('["a": 1]'), '.json', 'line 3: a list has no keys'],
  [json('"C:\\apps"'), '.json', 'line 3: this text is not JSON'],
  [json('“a”'), '.json', 'line 3: there are typographic quotes'],
  [yaml('payload: {"a": None}'), '.yaml', 'line 4: None is not JSON'],
  [yaml('payload: {"a": 1 // note\n  }'), '.yaml', 'line 4: a comment in YAML begins with #'],
  [yaml('payload:\n  a: true // note'), '.yaml', 'line 5: a comment in YAML begins with #'],
  [`// note\n---\n${yaml('payload: 1')}`, '.yaml', 'line 1: a comment in YAML begins with #'],
  [`// note\n${yaml('')}`, '.yaml', 'line 1: a comment in YAML begins with #'],
  [yaml('cron: */5 * * * *'), '.yaml', 'line 4: YAML does not read */5 * * * * as text: put it'],
  [yaml('cron: @daily'), '.yaml', 'line 4: YAML does not read @daily as text: put it in quotes'],
  ['kind: Pool\nkey: {key}/*', '.yaml', 'line 2: YAML does not read {key}/* as text: put it'],
  ['kind: Pool\nkey: {key}', '.yaml', 'line 2: key must be text: put it in quotes'],
  [yaml('every:\u00a01h\npayload: 1'), '.yaml', 'line 4: there is a no-break space'],
  [yaml('payload:\n  a:\u00a01'), '.yaml', 'line 5: there is a no-break space'],
  ['```yaml\nname: q\n```', '.yaml', 'line 1: this is a code fence of Markdown: remove it'],
  [yaml('priority: 10'), '.yaml', 'line 4: priority must be a whole number from 0 to 9'],
  [
    'kind: Group\noptions:\n  invisibleMs: 30',
    '.yaml',
    'line 3: invisibleMs must be a whole number from 100 to 43200000',
  ],
  [
    'kind: Pool\ntotal:\n  rate: { count: 100001 }',
    '.yaml',
    'line 3: count must be a whole number from 1 to 100000',
  ],
  [
    'kind: Pool\ntotal:\n  rate: { count: 1, perMs: 1, burst: 2 }',
    '.yaml',
    'line 3: burst must be at most count',
  ],
  ['kind: Pool\ngroups:\n  - { queue: q, key: a }', '.yaml', 'line 3: key must contain {key}'],
  [
    'kind: Quota\nkv:\n  maxQueues: 1',
    '.yaml',
    'line 3: unexpected field "maxQueues": kv has the fields enabled, maxRows',
  ],
  [
    'kind: Key\ngrants:\n  - { queue: q, ops: [reed] }',
    '.yaml',
    'line 3: an item of ops must be produce or',
  ],
  ['kind: Key\ngrants:\n  - { queues: q }', '.yaml', 'line 3: unexpected field "queues"'],
])('%j is refused with its cause', async (content, suffix, problem) => {
  const { run, file } = await startCli();
  const error = expect.stringContaining(problem);
  expect(await run(`apply -f ${file(content, suffix)}`)).toMatchObject({ code: 1, error });
  expect((await run('export')).out).toBe('');
});

test('names that look like slips survive an export', async () => {
  const { run, queen } = await startCli();
  for (const name of ['a\u00a0', '“a”', '1 // a', 'a // b']) await queen.queue(name).send(1);
  const { out: input } = await run('export');
  expect(await run('apply -f - --check', { input })).toMatchObject({ code: 0 });
});

test('numbers and booleans may have quotes, and a choice any case', async () => {
  const { run } = await startCli();
  const input = `- { name: q }
- { kind: Group, queue: q, name: g, mode: Pop, options: { retryLimit: "2", backoffMs: ["5"] } }
- { kind: Schedule, name: s, queue: q, every: 1h, job: "true", payload: "3" }
- kind: Pool
  name: p
  key: "{key}"
  groups: [{ queue: q }]
  perKey: { concurrency: "3" }
  overrides: [{ key: a, weight: "4" }]`;
  expect(await run('apply -f -', { input })).toMatchObject({ code: 0 });
  const { out } = await run('export');
  for (const line of [
    'retryLimit: 2',
    '- 5',
    'job: true',
    'payload: "3"',
    'concurrency: 3',
    'weight: 4',
  ])
    expect(out).toContain(`${line}\n`);
});
