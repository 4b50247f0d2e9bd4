// The policy of a key, and how its grants become the layers that the leader checks.

import { hash } from 'node:crypto';
import { BrokerError } from '@queen-ts/protocol';
import type { Grant, Layers } from '@queen-ts/protocol';
import { z } from 'zod';
import type { Principal } from '../../http/request/principal.ts';

/** The form of a client token's `sub`. The length is that of OpenID Connect. `replace()` would expand a `$`. */
export const SUBJECT = /^(?!.*[*${}])[!-~]{1,255}$/;

/** The characters that can separate a subject from the rest of a name. */
const SEPARATORS = /[^\w.@+-]/g;

const PATTERN_BYTES_MAX = 256;
const SUB = '{sub}';

/** What may narrow each target, and its operations. */
const TARGETS = {
  queue: {
    fields: ['partition', 'group'],
    ops: ['produce', 'prioritize', 'notify', 'consume', 'read'],
  },
  kv: { fields: ['key'], ops: ['read', 'write'] },
  timers: { fields: ['key', 'partition'], ops: ['read', 'write'] },
} as const;
const KINDS = ['queue', 'kv', 'timers'] as const;

export const Operation = z.enum(['produce', 'prioritize', 'notify', 'consume', 'read', 'write']);

const Pattern = z.string().optional();

/** A grant as operators write it. {@link checkGrants} has the rules that this schema leaves out. */
export const WrittenGrant = z
  .strictObject({
    queue: Pattern,
    kv: Pattern,
    timers: Pattern,
    partition: Pattern,
    group: Pattern,
    key: Pattern,
    ops: z.array(Operation).max(4),
  })
  .describe(
    'One of `queue`, `kv` and `timers`. Each text is a name or `prefix*`, and may contain `{sub}`.',
  );
export type WrittenGrant = z.infer<typeof WrittenGrant>;

/** As stored with a key. Rates are requests a second on each node. */
export interface Policy {
  readonly grants: readonly WrittenGrant[];
  readonly limits: Readonly<
    Partial<Record<`${'key' | 'sub'}_${'rps' | 'burst'}`, number | undefined>>
  >;
  readonly token_ttl_max_s: number;
}

/** Throws `bad_request` for the first grant that is not valid. `list` names them in the error. */
export function checkGrants(grants: readonly WrittenGrant[], list: string): void {
  for (const [i, grant] of grants.entries()) {
    const problem = problemOf(grant);
    if (problem !== undefined) throw new BrokerError('bad_request', `${list}[${i}]${problem}`);
  }
}

/**
 * A character of `sub` that `grants` use to keep subjects apart, if it has one. For example, `a` would reach the names
 * of `a:b` under `{sub}:*`, and `x:a` would reach a name of `a` under `{sub}` and `x:{sub}`.
 */
export function separatorIn(sub: string, grants: readonly WrittenGrant[]): string | undefined {
  const candidates = sub.match(SEPARATORS);
  if (candidates === null) return undefined;
  const patterns = grants.flatMap((grant) =>
    Object.entries(grant)
      .filter(([, pattern]) => typeof pattern === 'string' && pattern.includes(SUB))
      .map(([field, pattern]) => `${field} ${String(pattern)}`.split(SUB) as [string, string]),
  );
  const texts = patterns.map(([before, after]) => {
    const shared = patterns.filter(([other]) => before.startsWith(other));
    return before.slice(Math.min(...shared.map(([other]) => other.length))) + after;
  });
  return candidates.find((character) => texts.some((text) => text.includes(character)));
}

/** The layer of `grants` for a subject. Without one, or if it has a separator, a grant that contains `{sub}` allows nothing. */
export function layerOf(grants: readonly WrittenGrant[], sub: string | null): Grant[] {
  const isUsable = sub !== null && separatorIn(sub, grants) === undefined;
  return grants.flatMap((grant) => {
    if (!isUsable && JSON.stringify(grant).includes(SUB)) return [];
    const kind = KINDS.find((it) => grant[it] !== undefined)!;
    const fill = (pattern = '*'): string => pattern.replace(SUB, sub ?? '');
    const { partition, group, key, ops } = grant;
    return {
      kind,
      name: fill(grant[kind]),
      partition: fill(partition),
      group: fill(group),
      key: fill(key),
      ops,
      ...(group?.includes(SUB) === true && { ownsGroup: true }),
    };
  });
}

/** `principal`, further limited by `added`. */
export function narrowed(principal: Principal, added: Layers): Principal {
  // No layer at all must deny everything, also beside the layers that the caller has.
  const layers = [...(principal.narrowing?.layers ?? []), ...(added.length === 0 ? [[]] : added)];
  const grants = principal.grants ?? [...new Set(layers[0]!.map(({ name }) => name))];
  const id = hash('sha256', JSON.stringify([principal.subject, grants, layers]), 'base64url');
  return { ...principal, grants, narrowing: { id, layers } };
}

function problemOf({ ops, ...patterns }: WrittenGrant): string | undefined {
  const [kind, ...others] = KINDS.filter((it) => patterns[it] !== undefined);
  if (kind === undefined || others.length > 0)
    return ' must have exactly one of "queue", "kv" and "timers"';
  const target: Readonly<Record<'fields' | 'ops', readonly string[]>> = TARGETS[kind];
  if (ops.length === 0 || ops.some((op) => !target.ops.includes(op))) {
    return `.ops must list some of ${target.ops.join(', ')}`;
  }
  for (const [field, pattern] of Object.entries(patterns)) {
    if (field !== kind && !target.fields.includes(field))
      return `.${field} must be left out of a grant for "${kind}"`;
    const problem = problemOfPattern(pattern!);
    if (problem !== undefined) return `.${field} must ${problem}`;
  }
  return undefined;
}

function problemOfPattern(pattern: string): string | undefined {
  if (pattern === '' || !pattern.isWellFormed() || Buffer.byteLength(pattern) > PATTERN_BYTES_MAX) {
    return `be 1 to ${PATTERN_BYTES_MAX} bytes of valid Unicode`;
  }
  if (pattern.slice(0, -1).includes('*')) return 'have "*" only at its end';
  if (/[{}]/.test(pattern.replace(SUB, ''))) return 'have no braces other than one "{sub}"';
  // Otherwise the subject `u1` would reach the names of `u10`.
  const isOpen = pattern.endsWith('*') && /\{sub\}[\w.@+*-]/.test(pattern);
  return isOpen
    ? 'have a separator such as "/" or ":" after "{sub}", as it ends with "*"'
    : undefined;
}
