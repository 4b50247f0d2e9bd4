// The payload fields that some filters name, as a tree in which a scan looks up each member by its bytes.

import { encodeUtf8 } from '@queen-ts/base';

/** A place in a payload, and what the last scan found there. */
export class Field {
  readonly parent: Field | undefined;
  /** Undefined if the name has an unpaired surrogate, which only an escape can spell. */
  readonly utf8: Uint8Array | undefined;
  members: Map<string, Field> | undefined = undefined;
  /** The members whose names are digits, by the element that they name in an array. */
  elements: Map<number, Field> | undefined = undefined;
  /** Another name for the same element, such as `01` for `1`. */
  alias: Field | undefined = undefined;
  /** The number of the last scan that found it, and the span of its value. */
  scan = 0;
  start = 0;
  end = 0;
  /** The elements or members of the value. A repeated member counts once if it is in the tree. */
  count = 0;
  /** Whether the value is a string without escapes. */
  isPlainText = false;
  /** Undefined until it is decoded. */
  value: unknown = undefined;
  /** The members by the hash of their names, with open addressing. It is built at the first look-up. */
  #table: (Field | undefined)[] | undefined = undefined;
  /** A bit for the size of each member's name, modulo 32. It spares most other names their hash. */
  #sizes = 0;

  constructor(parent?: Field, name = '') {
    this.parent = parent;
    this.utf8 = name.isWellFormed() ? encodeUtf8(name) : undefined;
  }

  /** Adds a member that it does not have yet. */
  add(name: string): Field {
    const member = new Field(this, name);
    (this.members ??= new Map()).set(name, member);
    this.#sizes |= 1 << (member.utf8?.length ?? 0);
    this.#table = undefined;
    if (/^\d+$/.test(name)) {
      member.alias = this.elements?.get(Number(name));
      (this.elements ??= new Map()).set(Number(name), member);
    }
    return member;
  }

  /** The member whose name has these bytes as its UTF-8. */
  find(bytes: Uint8Array, from: number, size: number): Field | undefined {
    if ((this.#sizes & (1 << size)) === 0) return undefined;
    const table = (this.#table ??= tableOf([...this.members!.values()]));
    for (let slot = hashOf(bytes, from, size); ; slot += 1) {
      const member = table[slot & (table.length - 1)];
      if (member === undefined) return undefined;
      const name = member.utf8!;
      if (name.length !== size) continue;
      let at = size - 1;
      while (at >= 0 && name[at] === bytes[from + at]) at -= 1;
      if (at < 0) return member;
    }
  }
}

function tableOf(members: readonly Field[]): (Field | undefined)[] {
  const length = 2 ** (33 - Math.clz32(members.length));
  const table = Array.from<Field | undefined>({ length });
  for (const member of members) {
    if (member.utf8 === undefined) continue;
    let slot = hashOf(member.utf8, 0, member.utf8.length);
    while (table[slot % length] !== undefined) slot += 1;
    table[slot % length] = member;
  }
  return table;
}

function hashOf(bytes: Uint8Array, from: number, size: number): number {
  let hash = 0;
  for (let at = from; at < from + size; at += 1) hash = (Math.imul(hash, 31) + bytes[at]!) | 0;
  return Math.imul(hash, 0x9e3779b1) >>> 12;
}
