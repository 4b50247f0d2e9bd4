// The header `x-queen-scope`, with which a proxy narrows a request. It can only take rights away, so anyone may send it.

import { BrokerError } from '@queen-ts/protocol';
import type { Layers } from '@queen-ts/protocol';
import { z } from 'zod';
import { Operation } from './policy.ts';

/** `=name`, `^prefix` or `*`, read as the pattern of a grant. */
const Match = z
  .string()
  .regex(/^(\*|\^.*|=.*[^*])$/s)
  .transform((text) => (text.startsWith('=') ? text.slice(1) : `${text.slice(1)}*`));

const Scope = z.strictObject({
  v: z.literal(1),
  layers: z.array(
    z.array(
      z.strictObject({
        kind: z.enum(['queue', 'kv', 'timers']),
        name: Match,
        partition: Match,
        group: Match,
        key: Match,
        ops: z.array(Operation),
      }),
    ),
  ),
});

/** Throws `scope_invalid`. */
export function readScopeHeader(header: string): Layers {
  try {
    // Node decodes the bytes of a header as Latin-1.
    return Scope.parse(JSON.parse(Buffer.from(header, 'latin1').toString())).layers;
  } catch {
    const message =
      'x-queen-scope must be {"v":1,"layers":[[{kind,name,partition,group,key,ops}]]}, with "=name", "^prefix" or "*" as names';
    throw new BrokerError('scope_invalid', message);
  }
}
