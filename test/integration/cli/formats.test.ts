// What `push` makes of CSV and of JSON in any layout, and what it refuses.

import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

const CLEAN = 'id,name,note\n007,Zoë,"a,b;c"\n8,Al,"two\nlines, ""quoted"""\n9,,\n';
const ROWS = [
  '{"id":"007","name":"Zoë","note":"a,b;c"}',
  '{"id":"8","name":"Al","note":"two\\nlines, \\"quoted\\""}',
  '{"id":"9","name":"","note":""}',
];

const separated = (delimiter) =>
  CLEAN.replaceAll(/"[^]*?"|,/g, (it) => (it === ',' ? delimiter : it));

/** Pushes each input to a queue of its own, and returns the stored payloads as text. */
async function startPushing() {
  const cli = await startCli();
  let count = 0;
  const push = async (content, { name = '', options = '', isPipe = false } = {}) => {
    const queue = `q${(count += 1)}`;
    const input = [...Buffer.from(content)].map((byte) => Uint8Array.of(byte));
    const path = isPipe ? '-' : cli.file(content, name);
    const { code, error } = await cli.run(`push ${queue} ${path} ${options}`.trim(), { input });
    const { out } = await cli.run(`tail ${queue} --all -o ndjson`);
    return { code, error, stored: [...out.matchAll(/"data":(.*)\}$/gm)].map((it) => it[1]) };
  };
  return { ...cli, push };
}

test('CSV gives the same messages however it was saved, from a file or a pipe @slow', async () => {
  const { push } = await startPushing();
  for (const content of [
    CLEAN,
    separated(';'),
    separated('\t'),
    separated(', '),
    `sep=:\n${separated(':')}`,
    `\uFEFF${CLEAN.replaceAll('\n', '\r\n')}`,
    Buffer.from(`\uFEFF${separated('\t')}`, 'utf16le'),
    `\n${CLEAN.replace('\n8', '\n\n,,\n8')},,\n\n`,
    `Customers\n${CLEAN.trimEnd()}`,
    `Customers, "new"\nExported:;today;\n\n${separated(';')}`,
    CLEAN.replace('\n9', '\nid,name,note\n9'),
  ]) {
    for (const isPipe of [false, true]) {
      expect(await push(content, { isPipe }), String(content)).toMatchObject({
        code: 0,
        stored: ROWS,
      });
    }
  }
  expect((await push(`Customers\n${CLEAN}`)).error).toBe(
    'The header is on line 2: id, name, note.\n',
  );
});

test('rows of units and of totals get a remark', async () => {
  const { push } = await startPushing();
  const { error } = await push('id,amount\n,$\n1,5\n2,6\nTotal,11\n');
  expect(error).toMatch(/^Line 2 .*units.*\nLine 5 .*totals.\n$/);
});

test('a column is a string unless --type names another, and numbers keep their digits', async () => {
  const { push } = await startPushing();
  const content = 'n;ok;more;text\n09007199254740993,50;YES;"{""a"": 1}";1,5\n;;;\n-,5;;;\n';
  const options = '--type n=number --type ok=boolean --type more=json --decimal ,';
  expect((await push(content, { options })).stored).toEqual([
    '{"n":9007199254740993.50,"ok":true,"more":{"a":1},"text":"1,5"}',
    '{"n":-0.5,"ok":null,"more":null,"text":""}',
  ]);
});

test('one quoted column is CSV by its name or --format, and otherwise JSON with a remark', async () => {
  const { push } = await startPushing();
  const content = '"email"\n"a@x"\n';
  expect((await push(content, { name: '.CSV' })).stored).toEqual(['{"email":"a@x"}']);
  expect((await push(content, { options: '--format csv' })).stored).toEqual(['{"email":"a@x"}']);
  expect(await push(content)).toMatchObject({
    stored: ['"email"', '"a@x"'],
    error: expect.stringContaining('--format csv'),
  });
});

test('JSON gives the same messages in every layout', async () => {
  const { push } = await startPushing();
  const stored = ['{"2":[9.50,{}],"1":"] \\" ,"}', '{"a":null}'];
  const indented = stored.map((text) => text.replaceAll(/(?<=[{[:])|(?=})/g, '\r\n\t '));
  for (const content of [
    `[${stored.join(', ')}]`,
    `[\n${indented.join(',\n')}\n]\n`,
    indented.join('\n'),
  ]) {
    expect(await push(content)).toEqual({ code: 0, error: '', stored });
    expect((await push(content, { isPipe: true, options: '--format json' })).stored).toEqual(
      stored,
    );
  }
  expect(await push('[{"a":1},2]\n', { isPipe: true })).toMatchObject({
    stored: ['[{"a":1},2]'],
    error: expect.stringContaining('--format json'),
  });
});

test('what is ambiguous or damaged is refused with its cause, and nothing is pushed', async () => {
  const { push } = await startPushing();
  for (const [content, options, message] of [
    ['a,b;c\nx,y;z\n', '', 'may be separated by "," or ";": pass --delimiter'],
    ['1,Al\n2,Bo\n', '', 'line 1: "1" looks like a value'],
    ['Orders, March\n\nid,name\n1,Al\n', '', 'line 1: this or line 3 may be the header'],
    ['id,name\nx,Al,a\ny,Bo,b\n', '', 'line 1: it has 2 values and line 2 has 3'],
    ['id,name\n1,"A\nl"\n2,Bo\n3,Doe, Jo\n', '', 'line 5: it has 3 values and the header has 2'],
    ['id,name\n1,Al\n2\n', '', 'line 3: it has 1 value and the header has 2'],
    ['id,name\n1,Al\n2,"Bo\n3,Cy\n', '', 'line 3: a quote is not closed'],
    ['id,id\n1,2\n', '', 'two columns have the name "id"'],
    [',a,b\n0,1,2\n', '', 'line 2: column 1 has a value but no name'],
    ['some\ntext\n', '', 'line 1: not JSON'],
    ['a;b\n1,5;x\n', '--type a=number', 'line 2: column "a": "1,5" is not a number'],
    ['a;b\n1.234;x\n', '--type a=number', 'may separate thousands'],
    ['a,b\n1,x\n', '--type c=number', 'there is no column "c"'],
    ['[\n{"a":1},\n{"a":2}\n', '', 'line 3: not JSON (the array is not closed)'],
    ['[\n{"a":1}\n{"a":2}]', '', 'line 3: not JSON (a comma is missing)'],
    ['[\n{"a":1},\n{"a":\n}]', '', 'line 3: not JSON'],
  ]) {
    const error = expect.stringContaining(message);
    expect(await push(content, { options })).toEqual({ code: 1, error, stored: [] });
  }
  const named = await push('Years, all\n\n2023,2024\n1,2\n', {
    name: '.csv',
    options: '--from-line 3',
  });
  expect(named.stored).toEqual(['{"2023":"1","2024":"2"}']);
});

test('a pipe of CSV is pushed up to its bad row, and resumed by count', async () => {
  const { push } = await startPushing();
  expect(await push('a,b\n1,2\n3,4\n5\n', { isPipe: true })).toMatchObject({
    error: expect.stringContaining('Resume with --skip 2.'),
    stored: { length: 2 },
  });
  const resumed = await push('a,b\n1,2\n3,4\n5,6\n', { isPipe: true, options: '--skip 2' });
  expect(resumed.stored).toEqual(['{"a":"5","b":"6"}']);
});

test('a refused pipe is closed, so that the command ends before its writer does', async () => {
  const { run } = await startCli();
  let isClosed = false;
  async function* readInput() {
    try {
      for (;;) yield Buffer.from('1,2\n');
    } finally {
      isClosed = true;
    }
  }
  expect([(await run('push q', { readInput })).code, isClosed]).toEqual([1, true]);
});

test('a dry run and a push agree on each side of every limit', async () => {
  const env = { QUEEN_MAX_BODY_BYTES: 100_000, QUEEN_MAX_HEADERS: 2, QUEEN_MAX_HEADER_BYTES: 20 };
  const { run, file, broker } = await startCli(env);
  const fill = (length) => 'x'.repeat(length);
  const frame = JSON.stringify({
    items: [{ queue: 'q', partition: 'Default', transactionId: fill(36), payload: '' }],
  });
  const cases = (more) => [
    { partition: fill(410 + more) },
    { transactionId: fill(65_535 + more) },
    { transactionId: more ? '\ud800' : 'a' },
    { headers: { a: fill(19 + more) } },
    { headers: { a: '', b: '', ...(more && { c: '' }) } },
    { headers: { [more ? 'A' : 'a']: '' } },
    { transactionId: fill(36), data: fill(100_000 - frame.length + more) },
    { data: `nested ${20_000 + more}` },
  ];
  const textOf = (value) =>
    JSON.stringify(value).replace(/"nested (\d+)"/, (_, n) => '['.repeat(n) + ']'.repeat(n));
  for (const more of [0, 1]) {
    for (const { data = 1, ...fields } of cases(more)) {
      const body = textOf({
        items: [{ queue: 'q', partition: 'Default', ...fields, payload: data }],
      });
      const { ok } = await broker.fetch('/api/v1/push', { method: 'POST', body });
      const path = file(`{"data":0}\n\n${textOf({ data, ...fields })}`);
      const { code, error } = await run(`push q ${path} --envelope --dry-run`);
      expect([ok, code, error.includes('line 3: ')], body.slice(0, 99)).toEqual([
        !more,
        more,
        !!more,
      ]);
    }
  }
});

test('TSV has doubtful points and bare quotes, and a header of plain text is shown', async () => {
  const { push } = await startPushing();
  const doubtful = await push('item\tprice\ndesk\t1.300\n', { options: '--type price=number' });
  expect(doubtful).toMatchObject({
    code: 1,
    stored: [],
    error: expect.stringContaining('thousands'),
  });
  expect((await push('item\tn\n27" monitor\t1\n24" one\t2\n')).stored).toEqual([
    '{"item":"27\\" monitor","n":"1"}',
    '{"item":"24\\" one","n":"2"}',
  ]);
  expect((await push('Ada,Rome\nBob,Oslo\n')).error).toMatch(/header is on line 1: .*Ada.*Rome/);
});

test('an option finds its column in another case, unless two are alike', async () => {
  const { push } = await startPushing();
  const options = '--type amount=number --partition-key customer_id';
  expect((await push('Customer ID,AMOUNT\nacme,5\n', { options })).stored).toEqual([
    '{"Customer ID":"acme","AMOUNT":5}',
  ]);
  const { error } = await push('Amount,AMOUNT\n4,5\n', { options });
  expect(error).toContain('there is no column "amount"');
});

test("the broker's warning about a partition's name is shown once", async () => {
  const { push } = await startPushing();
  const options = '--partition-key customer --batch 1';
  const { code, error } = await push('id,customer\n1,acme\n2,acme \n3,acme \n', { options });
  expect([code, error.match(/"acme " starts or ends with white space/g)?.length]).toEqual([0, 1]);
});

test('a file that is too large to keep is read again, and pushed in order', async () => {
  const { run, file, json } = await startCli();
  const rows = Array.from({ length: 68 }, (_, n) => `{"n":${n}}${' '.repeat(1_000_000)}\n`);
  expect((await run(`push q ${file(rows.join(''))}`)).out).toBe('Pushed 68 messages to q.\n');
  expect((await json('tail q --all')).map(({ data }) => data.n)).toEqual([...rows.keys()]);
});
