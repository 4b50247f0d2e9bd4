// Turns a program into tasks, as a user would have written them.

import type * as Sdk from '@queen-ts/client';
import type { Booking } from './ledger.ts';
import type { Node, Program } from './scenario.ts';

/** What the code can reach outside its worker. */
export interface World {
  book(booking: Booking): void;
  sleep(ms: number): Promise<unknown>;
  /** Ends the thread, or never returns. */
  exit(): Promise<never>;
  isHealed(): boolean;
}

const LARGE = 'x'.repeat(4 * 2 ** 20 - 1000);

/** It generates a token, and makes a Date. */
function schemaOf(isStrict = false) {
  const validate = (value) =>
    isStrict
      ? { issues: [{ message: 'a new field is required' }] }
      : { value: { token: value.token ?? Math.random(), at: new Date(value.at) } };
  return { '~standard': { version: 1, vendor: 'test', validate } } as const;
}

export function tasksOf(
  { task, event, NonRetryableError }: typeof Sdk,
  name: string,
  program: Program,
  world: World,
) {
  const hasUndo = program.style === 'undo';
  const policy = { retries: 2, backoff: 1000, timeout: 4000 };
  const undoOf = (what) =>
    hasUndo && {
      undo: ({ result, stepKey, idempotencyKey: key }) =>
        world.book({ op: 'undo', what, stepKey, key, result }),
    };
  const guarded = async (step, owner, body) => {
    if (program.style !== (owner === 'flow' ? 'catch' : 'bare')) return body();
    try {
      return await body();
    } catch (error) {
      await step.run('refund', () => world.book({ op: 'refund', owner }), { cancellable: false });
      throw error;
    }
  };

  const runChild = ({ what, token, fails, isLate }, { step, id: owner }) =>
    guarded(step, owner, async () => {
      const charge = async ({ idempotencyKey: key }) => {
        await world.sleep(700);
        world.book({ op: 'do', what, key, token, owner });
      };
      await step.run('charge', charge, { ...undoOf(what) });
      await step.sleep('nap', isLate && !world.isHealed() ? 60_000 : 1000);
      if (fails && !world.isHealed()) throw new NonRetryableError('declined');
      return what;
    });
  const child = task(`${name}-child`, { ...policy, deadline: '20s', run: runChild });

  async function run({ token, at }, { step }) {
    const done: string[] = [];
    const got = (what) => (result) => {
      world.book({ op: 'got', what, result });
      done.push(what);
    };
    const effect = (
      stepName,
      what,
      { fails = 0, exits = false, ms = 0 } = {},
      undo = undoOf(what),
    ) => {
      const charge = async ({ idempotencyKey: key, attempt }) => {
        if (ms > 0) await world.sleep(ms);
        world.book({ op: 'do', what, key, token: `${token} ${at.getTime()}`, owner: 'flow' });
        if (exits && !world.isHealed()) await world.exit();
        if (attempt <= fails && !world.isHealed()) throw new Error('no response');
        return what;
      };
      return step.run(stepName, charge, { ...undo }).then(got(what));
    };
    const call = (stepName, what, { fails = false, isLate = false } = {}, undo = undoOf(what)) => {
      const input = { what, token: `${token} ${at.getTime()}`, fails, isLate };
      return step.call(stepName, child, input, { ...undo }).then(got(what));
    };
    // A `catch` that does not wait for the other branches would refund too early.
    const all = async (promises) => {
      if (!hasUndo) await Promise.allSettled(promises);
      await Promise.all(promises);
    };
    const walk = async (nodes: Node[]) => {
      for (const node of nodes) await perform(node);
    };
    const item = async (node: Node & { op: 'items' }, key: string) => {
      const what = `${node.id} ${key}`;
      if (node.checks) await step.run(`check ${what}`, () => world.sleep(key === 'ada' ? 700 : 0));
      // A name that repeats can have no undo, so only a program with `catch` repeats that of a call.
      if (node.names === 'runs') return effect(node.id, what);
      if (node.names === 'calls') return call(hasUndo ? what : node.id, what);
      return effect(what, what);
    };
    const perform = async (node: Node) => {
      const wait = (as) => step.waitForEvent(as, event('answer'), { timeout: 5000 });
      switch (node.op) {
        case 'run':
          return effect(node.id, node.id, node);
        case 'call':
          return call(node.id, node.id, node);
        case 'sleep':
          return step.sleep(node.id, 1500);
        case 'wait':
          return wait(node.id);
        case 'twoWaits':
          return all(
            ['a', 'b'].map((it) =>
              step
                .sleep(`${node.id} ${it}`, it === 'a' ? 1 : 500)
                .then(() => wait(`${node.id}${it}`)),
            ),
          );
        case 'fill':
          for (let i = 0; i < 20; i += 1) await step.run(`${node.id} ${i}`, () => LARGE);
          return undefined;
        case 'refuse':
          throw new NonRetryableError('not approved');
        case 'bug':
          throw new TypeError('a bad deploy');
        case 'items':
          return all(node.items.map((key) => item(node, key)));
        case 'all':
          return all(node.branches.map(walk));
        case 'race':
          return hasUndo ? Promise.race(node.branches.map(walk)) : all(node.branches.map(walk));
      }
    };
    await guarded(step, 'flow', () => walk(program.body));
    return [...done];
  }

  const flow = task(name, {
    ...policy,
    input: schemaOf(program.isStrict),
    ...(program.isOrdered && { partition: () => 'p' }),
    ...(program.deadlineS && { deadline: program.deadlineS * 1000 }),
    run,
  });
  return [flow, child] as const;
}
