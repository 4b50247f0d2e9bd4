// Long answers in pieces.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { members, pacedJson, rows, verbatim } from './paced-json.ts';

/** A clock that moves by `stepUs` whenever it is read. */
function steppingClock(stepUs: number) {
  let nowUs = 0;
  return {
    wallUs: () => 0,
    monotonicUs: () => {
      nowUs += stepUs;
      return nowUs;
    },
  };
}

describe('an answer in pieces', () => {
  test('is the document that they make, texts and bytes alike', async () => {
    const bytes = new TextEncoder().encode('{"ä":1}');
    const response = await pacedJson(
      steppingClock(0),
      { a: verbatim(bytes), b: verbatim('"ö"') },
      201,
    );
    expect(response.status).toBe(201);
    expect(response.headers.get('content-type')).toBe('application/json');
    expect(await response.text()).toBe('{"a":{"ä":1},"b":"ö"}');
  });

  test('lets others have their turn while it is made', async () => {
    const log: string[] = [];
    function* pieces(): Generator<string> {
      for (const piece of ['[1', ',2', ',3', ']']) {
        log.push(piece);
        yield piece;
      }
    }
    const others = (async (): Promise<void> => {
      for (let turn = 1; turn <= 3; turn += 1) {
        await nextTurn();
        log.push(`turn ${turn}`);
      }
    })();
    const response = await pacedJson(steppingClock(600), verbatim(pieces()));
    await others;
    expect(await response.text()).toBe('[1,2,3]');
    expect(log.indexOf('turn 1')).toBeLessThan(log.indexOf(']'));
  });

  test('may have members and rows of any kind', async () => {
    const value = {
      'a"b': null,
      absent: undefined,
      inner: { rows: rows([1, 2], (n) => ({ n, wide: verbatim('9007199254740993') })) },
      none: rows([], (n) => n),
      ordered: members([
        ['b', 1],
        ['2', { x: [] }],
        ['__proto__', members([])],
      ]),
    };
    expect(await (await pacedJson(steppingClock(0), value)).text()).toBe(
      '{"a\\"b":null,"inner":{"rows":[{"n":1,"wide":9007199254740993},{"n":2,"wide":9007199254740993}]},' +
        '"none":[],"ordered":{"b":1,"2":{"x":[]},"__proto__":{}}}',
    );
  });

  test('is refused inside a plain array, where it would be sent as an object', async () => {
    await expect(pacedJson(steppingClock(0), [verbatim('1')])).rejects.toThrow('use rows()');
  });
});
