// The bundler plugin that rewrites private fields and assertions.

import { stripTypeScriptTypes } from 'node:module';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { withPlainFields } from '../packages/server/build/plain-fields.ts';

const PROGRAM = `
  const seen: unknown[] = ['ünïcode 👑 before the edits'];
  function assert(condition: boolean, message: string | (() => string)): void {
    if (!condition) seen.push(typeof message === 'string' ? message : message());
  }
  class Base {
    static #made = 0;
    readonly #name: string;
    readonly shown: number;
    readonly absent: string | undefined;
    #count = 1_000;
    #list = [seen.push('initialized once')];
    #later: string | undefined;
    constructor(name: string) {
      this.#name = name;
      this.shown = ++Base.#made;
    }
    get #next(): number { return ++this.#count; }
    describe(other?: Base): unknown[] {
      const Inner = class { #name = 'inner'; read(outer: Base) { return this.#name + outer.#count; } };
      return [this.#name, this.#next, this.#list, this.#later, other?.#name, new Inner().read(this)];
    }
  }
  class Derived extends Base {
    #name = 'derived';
    #next(): string { return this.#name; }
    own(): string { return this.#next(); }
  }
  const it = new Derived('base');
  seen.push(it.describe(), it.describe(it), it.own(), it.shown, 'absent' in it);
  assert(it.shown === 1, () => String(seen.push('never')));
  assert(
    it.shown === 1 ? false : true,
    () => (it.shown > 0 ? 'lazy' : ''),
  );
  assert(false, () => { return 'block'; });
  seen.push(assert(true, 'plain') === undefined);
  JSON.stringify(seen);
`;

const resultOf = (code: string): unknown => runInNewContext(stripTypeScriptTypes(code));

it('keeps the results and the lines of a program', () => {
  const code = withPlainFields(PROGRAM);
  expect(code).not.toContain('#');
  expect(code).toContain('declare readonly $name');
  expect(code).not.toContain("() => String(seen.push('never'))");
  expect(code.split('\n')).toHaveLength(PROGRAM.split('\n').length);
  expect(resultOf(code)).toBe(resultOf(PROGRAM));
});

it('refuses a brand check, which it cannot rewrite', () => {
  const code = 'class A { #a = 1; static is(it) { return #a in it; } }';
  expect(() => withPlainFields(code)).toThrow('use instanceof');
});
