// KV as the guide describes it, as plainly as possible: a Map, the operations of the HTTP API, and a copy to roll
// back to. Times are microseconds of log time.

import { formatTimestampUs } from '@queen-ts/base';

/** An operation as a client sends it. */
export interface WireOp {
  readonly op: string;
  readonly ns: string;
  readonly key?: string;
  readonly keys?: readonly string[];
  readonly value?: unknown;
  readonly ttlSeconds?: number;
  readonly forever?: boolean;
  readonly expect?: number;
  readonly required?: boolean;
  readonly delta?: number;
  readonly min?: number;
  readonly max?: number;
  readonly prefix?: string;
  readonly after?: string;
  readonly limit?: number;
}

interface Row {
  readonly value: unknown;
  readonly version: number;
  readonly updatedUs: number;
  readonly expiresUs: number;
}

type Result = Record<string, unknown>;

/** The rows of one tenant. */
export class NaiveStore {
  #rows = new Map<string, Row>();
  #version = 0;
  #nowUs = 0;

  /** Rows that have not expired by `nowUs`. */
  liveCount(nowUs: number): number {
    return [...this.#rows.values()].filter(({ expiresUs }) => expiresUs > nowUs).length;
  }

  /** Runs one call. After a lost `required` operation nothing has changed, and that is what is returned. */
  call(ops: readonly WireOp[], nowUs: number): Result[] | Result {
    this.#nowUs = nowUs;
    this.#rows = new Map([...this.#rows].filter(([, row]) => row.expiresUs > nowUs));
    const [before, versionBefore] = [new Map(this.#rows), this.#version];
    const results: Result[] = [];
    for (const [failedIndex, op] of ops.entries()) {
      const result = op.op.startsWith('get') ? this.#read(op) : this.#write(op, before);
      results.push({ op: op.op, ...result });
      if (op.required !== true || result['applied'] !== false) continue;
      [this.#rows, this.#version] = [before, versionBefore];
      const { reason: kvReason, version, value } = result;
      return { ok: false, failedIndex, kvReason, version, value };
    }
    return results;
  }

  #read({ op, ns, key = '', keys = [], prefix = '', after = '', limit = 100 }: WireOp): Result {
    const has = (name: string): boolean => this.#rows.has(`${ns}/${name}`);
    const show = (name: string): Result => {
      const { value, version, updatedUs, expiresUs } = this.#rows.get(`${ns}/${name}`)!;
      return {
        key: name,
        value,
        version,
        updatedAt: timeOf(updatedUs),
        expiresAt: timeOf(expiresUs),
      };
    };
    if (op === 'get') return has(key) ? { found: true, ...show(key) } : { found: false, key };
    if (op === 'getMany') {
      const missing = keys.filter((name) => !has(name));
      return { rows: keys.filter(has).map(show), missing, truncated: false };
    }
    const compare = (a: string, b: string): number =>
      Buffer.compare(Buffer.from(a), Buffer.from(b));
    const names = [...this.#rows.keys()]
      .filter((name) => name.startsWith(`${ns}/${prefix}`))
      .map((name) => name.slice(ns.length + 1))
      .filter((name) => compare(name, after) > 0)
      .toSorted(compare);
    const truncated = names.length > limit;
    return {
      rows: names.slice(0, limit).map(show),
      truncated,
      nextAfter: truncated ? names[limit - 1] : null,
    };
  }

  #write(op: WireOp, before: ReadonlyMap<string, Row>): Result {
    const { key, ttlSeconds = Infinity, min = -Infinity, max = Infinity } = op;
    const name = `${op.ns}/${key}`;
    const old = before.get(name);
    const current = { key, value: old?.value ?? null, version: old?.version ?? 0 };
    const lost = (reason: string): Result => ({ applied: false, reason, ...current });
    const expect = op.op === 'putIfAbsent' ? 0 : op.expect;
    if (expect === 0 && old !== undefined) return lost('exists');
    if (old === undefined && (op.op === 'delete' || (expect ?? 0) > 0)) return lost('absent');
    if (expect !== undefined && expect !== current.version) return lost('version');
    if (op.op === 'check') return { applied: true, key, version: current.version };
    if (op.op === 'delete') return { applied: this.#rows.delete(name), ...current };
    let { value } = op;
    let expiresUs = this.#nowUs + ttlSeconds * 1e6;
    if (op.op === 'incr') {
      if (old !== undefined && !Number.isInteger(old.value)) return lost('type');
      const sum = Number(old?.value ?? 0) + (op.delta ?? 1);
      if (sum < min || sum > max) return lost('limit');
      [value, expiresUs] = [sum, old?.expiresUs ?? expiresUs];
    }
    this.#version += 1;
    this.#rows.set(name, { value, version: this.#version, updatedUs: this.#nowUs, expiresUs });
    return { applied: true, key, value, version: this.#version, expiresAt: timeOf(expiresUs) };
  }
}

function timeOf(us: number): string | null {
  return us === Infinity ? null : formatTimestampUs(us);
}
