// Every route that takes a body against bodies that are not as described: each refusal is a sentence of our
// own, whichever library has found the fault.

import { describe, expect, test } from 'vitest';
import { ROUTES } from './index.ts';
import { engineEdge } from '../testing/engine-edge.ts';

/** Texts of libraries and of the runtime. */
const FOREIGN = /Invalid (input|option|value)|Too (big|small)|received|Unexpected|JSON at|\bzod\b/;

const WRONG_ROOTS = ['', '{', '[]', '7', '1.5', '"x"', 'null', '{"a":1,}', '{}'];
const WRONG_VALUES = [null, -1, 1.5, 'x', '', true, [], {}, [7], '\ud800'];

/** Every body that differs from `value` in one place. */
function* mutants(value: unknown): Generator<unknown> {
  yield* WRONG_VALUES;
  if (typeof value !== 'object' || value === null) return;
  for (const [name, member] of Object.entries(value)) {
    for (const wrong of mutants(member)) {
      yield Array.isArray(value) ? value.with(Number(name), wrong) : { ...value, [name]: wrong };
    }
    if (!Array.isArray(value)) {
      const { [name]: _left, ...rest } = value as Readonly<Record<string, unknown>>;
      yield rest;
    }
  }
}

function bodiesOf(examples: readonly unknown[]): Set<string> {
  const mutated = examples.flatMap((example) => [...mutants(example)]);
  return new Set([...WRONG_ROOTS, ...mutated.map((body) => JSON.stringify(body))]);
}

describe.each(ROUTES.filter(({ body }) => body !== undefined))('$id', (operation) => {
  test('says in its own words what is wrong with a body', async () => {
    const { admin, send } = engineEdge();
    // What is well-formed after all must not wait for a leader: time stands still here.
    admin.transfer = () => Promise.resolve({ ok: false, refusal: 'notVoter' });
    const path = operation.path.replaceAll(/:\w+/g, '1');
    let refusals = 0;
    for (const body of bodiesOf(Object.values(operation.body?.examples ?? {}))) {
      const response = await send(operation.method, path, body);
      if (response.status !== 400) continue;
      refusals += 1;
      // KV, locks and timers have their code in `error`, as Queen MQ's clients expect, and the text in `detail`.
      const { detail, error: text } = response.body as {
        readonly error: string;
        readonly detail?: string;
      };
      const error = detail ?? text;
      expect(error, body).not.toMatch(FOREIGN);
      // Where, and what to send: never a bare "bad request".
      expect(error, body).toMatch(/must|send|is missing|too many|expected /);
    }
    // An extension takes whatever it cannot read for its default.
    expect(refusals > 0).toBe(operation.id !== 'extendLease');
  });
});
