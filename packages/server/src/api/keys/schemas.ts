// Keys and client tokens (wire contract §28). The field names are those of Queen MQ's proxy.

import { z } from 'zod';
import { WrittenGrant } from '../../security/keys/policy.ts';
import { Count, Microseconds, Uuid } from '../fields.ts';

const DAY_SECONDS = 86_400;

const PerSecond = z.int().min(1).max(1_000_000).optional();
const Hash = z
  .string()
  .describe('SHA-256 of the secret, in hex. The secret must start with `qk_`.');
const Sub = z
  .string()
  .describe('1 to 255 visible ASCII characters other than `*`, `$`, `{` and `}`.');
const Ok = z.literal(true);

const Limits = z
  .strictObject({
    key_rps: PerSecond,
    key_burst: PerSecond,
    sub_rps: PerSecond,
    sub_burst: PerSecond,
  })
  .describe(
    'Requests a second on each node, for the key and for each subject. A burst defaults to its rate.',
  );

export const KeyPolicyBody = z.strictObject({
  grants: z.array(WrittenGrant).max(64),
  limits: Limits.optional(),
  token_ttl_max_s: z
    .int()
    .min(1)
    .max(365 * DAY_SECONDS)
    .default(DAY_SECONDS),
});

export const KeyBody = KeyPolicyBody.extend({
  cluster_id: z
    .string()
    .optional()
    .describe('The tenant of the key. Without it, the default tenant.'),
  name: z.string(),
  key_hash: Hash,
});

export const RotateKeyBody = z.strictObject({
  key_hash: Hash,
  grace_seconds: z
    .int()
    .min(0)
    .max(7 * DAY_SECONDS)
    .default(0)
    .describe('How long the old secret still works.'),
});

export const BlockBody = z.strictObject({ sub: Sub, reason: z.string().optional() });

export const TokenBody = z.strictObject({
  sub: Sub,
  ttlSeconds: z
    .int()
    .min(1)
    .optional()
    .describe("Default: an hour, or the key's limit if that is less."),
  key: z.string().optional().describe('Id or name of the key. An admin must send it.'),
  allow: z
    .array(WrittenGrant)
    .max(16)
    .optional()
    .describe("Grants that must hold as well as the key's."),
});

const warning = z.string().optional().describe('About a grant that is probably too wide.');

export const KeyCreated = z.object({ id: Uuid, existed: z.boolean(), warning });
export const KeyChanged = z.object({ ok: Ok, warning });
export const KeyRevoked = z.object({ ok: Ok, already_revoked: z.boolean() });
export const Unblocked = z.object({ ok: Ok, existed: z.boolean() });

export const KeyList = z.object({
  keys: z.array(
    z.object({
      id: Uuid,
      cluster_id: z.string(),
      name: z.string(),
      key_hash: z.string(),
      grants: z.array(z.object(WrittenGrant.shape)),
      limits: z.object(Limits.shape),
      token_ttl_max_s: Count,
      created_at: Microseconds,
      blocked: Count.describe('The number of blocked subjects.'),
    }),
  ),
});

export const BlockList = z.object({
  blocks: z.array(
    z.object({ key: Uuid, sub: z.string(), reason: z.string().nullable(), at: Microseconds }),
  ),
});

export const ClientToken = z.object({
  token: z.string(),
  sub: z.string(),
  key: Uuid,
  expiresAt: Microseconds,
  expiresIn: Count.describe('In seconds.'),
});
