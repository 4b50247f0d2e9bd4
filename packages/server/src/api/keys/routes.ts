// The routes of keys and client tokens.

import type { Edge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { BODY_READ_ERRORS, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import { bodyHandler } from '../control.ts';
import type { Feature, RouteRecord } from '../route.ts';
import {
  blockSubject,
  createKey,
  listBlocks,
  listKeys,
  revokeKey,
  rotateKey,
  setPolicy,
  unblockSubject,
} from './keys.ts';
import * as schemas from './schemas.ts';
import { mintHandler } from './tokens.ts';

const OPERATOR = { role: 'admin', scope: 'cluster', section: 'Keys and client tokens' } as const;

const CHANGE = {
  ...OPERATOR,
  takesIdempotencyKey: true,
  errors: [...WRITE_ERRORS, 'not_configured', 'key_unknown'],
} as const;

const CHANGED = {
  200: { description: 'Every node applies it within about a second.', schema: schemas.KeyChanged },
};

const POLICY = {
  grants: [{ queue: 'orders', partition: '{sub}', ops: ['read'] }],
  limits: { sub_rps: 10 },
};
const key_hash = '5e'.repeat(32);

function withWrite(
  handle: (edge: Edge, write: { exchange: Exchange; body: Uint8Array }) => Promise<Response>,
): RouteRecord['handler'] {
  return (edge) => bodyHandler(edge, (exchange, body) => handle(edge, { exchange, body }));
}

const ROUTES: readonly RouteRecord[] = [
  {
    ...OPERATOR,
    openTo: 'keys',
    method: 'POST',
    path: '/api/v1/tokens',
    id: 'mintToken',
    summary: 'Mints a client token for one subject.',
    description: 'The caller is a key, or an admin that names one. The token is not stored.',
    body: {
      schema: schemas.TokenBody,
      isRequired: true,
      examples: { 'one order': { sub: 'order-1001', ttlSeconds: 600 } },
    },
    responses: { 201: { description: 'The token.', schema: schemas.ClientToken } },
    errors: [
      ...BODY_READ_ERRORS,
      'invalid_request',
      'key_unknown',
      'key_ambiguous',
      'not_configured',
    ],
    handler: mintHandler,
  },
  {
    ...CHANGE,
    method: 'POST',
    path: '/api/cp/keys',
    id: 'createKey',
    summary: 'Registers a key by the hash of its secret.',
    body: {
      schema: schemas.KeyBody,
      isRequired: true,
      examples: { shop: { name: 'shop', key_hash, ...POLICY } },
    },
    responses: {
      200: {
        description: 'A key has this hash already. Nothing was changed.',
        schema: schemas.KeyCreated,
      },
      201: { description: 'The key is new.', schema: schemas.KeyCreated },
    },
    handler: withWrite(createKey),
  },
  {
    ...OPERATOR,
    method: 'GET',
    path: '/api/cp/keys',
    id: 'listKeys',
    summary: 'Lists the keys that are not revoked, oldest first.',
    responses: {
      200: { description: 'None while authentication is off.', schema: schemas.KeyList },
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listKeys(edge, exchange),
  },
  {
    ...CHANGE,
    method: 'PUT',
    path: '/api/cp/keys/:keyId/policy',
    id: 'setKeyPolicy',
    summary: 'Replaces the grants and limits of a key, also for the tokens that it has minted.',
    body: { schema: schemas.KeyPolicyBody, isRequired: true, examples: { policy: POLICY } },
    responses: CHANGED,
    handler: withWrite(setPolicy),
  },
  {
    ...CHANGE,
    method: 'POST',
    path: '/api/cp/keys/:keyId/rotate',
    id: 'rotateKey',
    summary: 'Replaces the secret of a key. Its tokens stay valid.',
    body: {
      schema: schemas.RotateKeyBody,
      isRequired: true,
      examples: { 'an hour of grace': { key_hash, grace_seconds: 3600 } },
    },
    responses: CHANGED,
    handler: withWrite(rotateKey),
  },
  {
    ...CHANGE,
    method: 'DELETE',
    path: '/api/cp/keys/:keyId',
    id: 'revokeKey',
    summary: 'Revokes a key and all its tokens.',
    responses: { 200: { description: 'The key is revoked.', schema: schemas.KeyRevoked } },
    handler: (edge) => (exchange) => revokeKey(edge, exchange),
  },
  {
    ...CHANGE,
    method: 'POST',
    path: '/api/cp/keys/:keyId/blocks',
    id: 'blockSubject',
    summary: 'Refuses the tokens of one subject, and mints none for it.',
    body: {
      schema: schemas.BlockBody,
      isRequired: true,
      examples: { block: { sub: 'order-1001', reason: 'a leaked link' } },
    },
    responses: CHANGED,
    handler: withWrite(blockSubject),
  },
  {
    ...CHANGE,
    method: 'DELETE',
    path: '/api/cp/keys/:keyId/blocks/:sub',
    id: 'unblockSubject',
    summary: 'Ends the block of a subject.',
    responses: { 200: { description: 'The subject is not blocked.', schema: schemas.Unblocked } },
    handler: (edge) => (exchange) => unblockSubject(edge, exchange),
  },
  {
    ...OPERATOR,
    method: 'GET',
    path: '/api/cp/clusters/:tenant/blocks',
    id: 'listBlocks',
    summary: "Lists the blocks of a tenant's keys.",
    responses: { 200: { description: 'Oldest first.', schema: schemas.BlockList } },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listBlocks(edge, exchange),
  },
];

export const KEYS_API: Feature = { routes: ROUTES, schemas: schemas.SCHEMAS };
