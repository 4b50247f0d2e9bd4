// `POST /locks`. The parser of the protocol package reads the body.

import { LOCK_LIMITS, LOCKS_NAMESPACE } from '@queen-ts/protocol';
import { z } from 'zod';

const name = z.string().describe('1 to 256 bytes, without control characters and `#`.');
const ttlSeconds = z.int().min(1);
const owner = z.string().nullish().describe('Unique per holder. It makes a repeated call safe.');
const token = z.int().min(1).describe('The fencing token. Each renewal gives a higher one.');
const slot = z
  .int()
  .min(0)
  .max(LOCK_LIMITS.permits - 1);
const limit = z.int().min(1).max(LOCK_LIMITS.permits).describe('Number of permits; default 1.');

export const LockOperation = z.union([
  z.object({ op: z.literal('acquire'), name, ttlSeconds, owner, limit: limit.optional() }),
  z.object({ op: z.literal('renew'), name, token, ttlSeconds, slot: slot.optional(), owner }),
  z.object({ op: z.literal('release'), name, token, slot: slot.optional() }),
  z.object({ op: z.literal('get'), name }),
]);

/** The body of a call. */
export const LocksBody = z.union([
  z.array(LockOperation).max(LOCK_LIMITS.ops),
  z.object({ operations: z.array(LockOperation).max(LOCK_LIMITS.ops) }),
]);

export const LockHolder = z
  .object({
    slot: z.int().min(0),
    owner: z.string().nullable(),
    token: token.optional(),
    since: z.iso.datetime().optional(),
    renewedAt: z.iso.datetime().optional(),
    expiresAt: z.iso.datetime().nullable().optional(),
  })
  .describe('A refusal shows only `slot` and `owner`.');

export const LockResult = z.object({
  index: z.int().min(0),
  op: z.enum(['acquire', 'renew', 'release', 'get']),
  name: z.string(),
  acquired: z.boolean().optional(),
  renewed: z.boolean().optional(),
  released: z.boolean().optional(),
  held: z.boolean().optional(),
  already: z.literal(true).optional().describe('The owner held the permit before.'),
  slot: slot.optional(),
  token: token.optional(),
  owner: z.string().nullable().optional(),
  guard: z
    .object({
      op: z.literal('check'),
      ns: z.literal(LOCKS_NAMESPACE),
      key: z.string(),
      expect: token,
      required: z.literal(true),
    })
    .optional()
    .describe('Put it into the `kv` of a transaction, which then commits only under this permit.'),
  reason: z.enum(['held', 'lost']).optional(),
  holders: z.array(LockHolder).optional(),
});

/** The response to a call. */
export const LocksResponse = z.object({ results: z.array(LockResult) });
