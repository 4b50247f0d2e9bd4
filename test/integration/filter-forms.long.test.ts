// A filter means the same as text and as a list, on every route that takes one.

import { SeededRng } from '@queen-ts/base';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { isDeepStrictEqual } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';

const NUMBERS = ['9.99', '1e3', '1000', '1000.0', '-2.5E-3', '0', '0.1', '9007199254740991'];
const STRINGS = ['"9.99"', '""', '"it\'s ]"', '"é"'];
const OTHERS = ['null', 'true', '[]', '{}', '{"text":"9.99"}', '{"__proto__":0.1}'];

function valueOf(rng, depth = 2) {
  const pick = (list) => list[rng.u32() % list.length];
  if (depth === 0 || rng.u32() % 3 > 0) return pick([...NUMBERS, ...STRINGS, ...OTHERS]);
  const [a, b] = [valueOf(rng, depth - 1), valueOf(rng, depth - 1)];
  return pick([`[${a}, ${b}]`, `{"a":${a},"}":${b}}`]);
}

function holds(found, op, value) {
  if (op === 'in') return value.some((it) => isDeepStrictEqual(found, it));
  if (op === '=' || op === '!=') return isDeepStrictEqual(found, value) === (op === '=');
  return typeof found === typeof value && (op === '>' ? found > value : found <= value);
}

it('both forms of a filter select what a naive evaluator selects', async () => {
  const broker = await createTestBroker();
  onTestFinished(() => broker.close());
  const send = async (path, body?) => {
    const init = body && { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    const response = await broker.fetch(`http://queen/api/v1${path}`, init);
    const text = await response.text();
    expect(response.status, `${path} ${body} ${text}`).toBeLessThan(300);
    return text === '' ? { messages: [] } : JSON.parse(text);
  };
  const rng = new SeededRng(83);
  const values = [...NUMBERS, ...STRINGS, ...OTHERS];
  values.push(...Array.from({ length: 24 }, () => valueOf(rng)));
  const items = values.map((v, n) => `{"queue":"q","payload":{"n":${n},"v":${v}}}`);
  await send('/push', `{"items":[${items.join()}]}`);
  const pick = () => values[rng.u32() % values.length];
  const conditions = [
    ...['9.99', '{"text":"9.99"}'].flatMap((v) => ['=', '!='].map((op) => [op, v])),
    ['>', '9.99'],
    ['<=', '1e21'],
    ['in', `[1e3,${values.filter((v) => /^\[.|"a"/.test(v)).join()}]`],
    ...values.map((v, i) =>
      i % 3 === 0 ? ['in', `[${v},${pick()}]`] : [i % 3 > 1 ? '=' : '!=', v],
    ),
    ...[...NUMBERS, ...STRINGS].map((v, i) => [i % 2 === 0 ? '>' : '<=', v]),
  ];
  const selected = (messages) => messages.map((it) => (it.data ?? it.payload).n);
  for (const [i, [op, value]] of conditions.entries()) {
    const [text, list] = [`data.v ${op} ${value}`, `[["data.v","${op}",${value}]]`];
    const expected = [...values.keys()].filter((n) =>
      holds(JSON.parse(values[n]), op, JSON.parse(value)),
    );
    const { where: normal } = await send('/configure/check', `{"where":${list}}`);
    for (const where of [list, JSON.stringify(text), JSON.stringify(normal)]) {
      const { entries } = await send('/feed', `{"from":0,"queues":["q"],"where":${where}}`);
      expect(selected(entries), where).toEqual(expected);
    }
    if (i >= 7) continue;
    const pop = async (queue, query) =>
      selected((await send(`/pop/queue/${queue}?batch=100&autoAck=true&${query}`)).messages);
    await send('/configure', `{"queue":"r${i}","from":"q","start":"all","where":${list}}`);
    await send(
      `/consumer-groups/g${i}/subscription`,
      `{"queue":"q","start":"all","where":${list}}`,
    );
    await broker.clock.advance(1000);
    expect(await pop(`r${i}`, ''), list).toEqual(expected);
    const popGroup = (where) => pop('q', `consumerGroup=g${i}&where=${encodeURIComponent(where)}`);
    expect(await popGroup(text), text).toEqual(expected);
    expect(await popGroup(list), list).toEqual([]);
  }
});
