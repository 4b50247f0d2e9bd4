// Plans the changes of keys and blocks.

import type {
  CommandOf,
  ErrorCode,
  KeyChange,
  OutcomeFor,
  Refused,
  StoredKey,
} from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { blockName, Keys } from './state.ts';

const KEYS_MAX = 1000;
const BLOCKS_MAX = 10_000;

const HASH_IN_USE =
  'this secret belongs to another key, or was replaced or revoked: make a new one';

type Result = OutcomeFor<'changeKey'> | Refused;
type Change<Op> = Extract<KeyChange, { op: Op }>;

/** Plans one change. */
export function planChangeKey(
  context: PlanContext,
  { id, change }: CommandOf<'changeKey'>,
): Result {
  if (change.op === 'create') return create(context, id, change);
  const { byId, blocks } = context.state.feature(Keys);
  const key = byId.get(id);
  if (key?.signingKey === '' && change.op === 'revoke') return done(id, true);
  if (key === undefined || key.signingKey === '') {
    return refuse('key_unknown', 'no key has this id, or it is revoked: see GET /api/cp/keys');
  }
  if (change.op === 'rotate') return rotate(context, key, change);
  if (change.op === 'revoke') context.emit({ ...key, signingKey: '', policy: '' });
  else if (change.op === 'policy') {
    if (change.policy !== key.policy) context.emit({ ...key, policy: change.policy });
  } else {
    const { sub } = change;
    const existed = blocks.has(blockName(id, sub));
    if (change.op === 'unblock') {
      if (existed) context.emit({ kind: 'keyUnblock', id, sub });
    } else if (existed || blocks.size < BLOCKS_MAX) {
      context.emit({ kind: 'keyBlock', id, sub, reason: change.reason, atUs: dateUs(context) });
    } else {
      return refuse(
        'bad_request',
        `${BLOCKS_MAX} subjects are blocked: unblock those whose tokens have expired`,
      );
    }
    return done(id, existed);
  }
  return done(id, false);
}

/** The result of a registration that adds no key, because it is refused or a repeat. */
export function withoutNewKey(
  keys: readonly StoredKey[],
  { tenant, hash }: Change<'create'>,
): Result | undefined {
  const known = keys.find((key) => key.hash === hash || key.oldHash === hash);
  if (known !== undefined) {
    const isSame = known.hash === hash && known.signingKey !== '' && known.tenant === tenant;
    return isSame ? done(known.id, true) : refuse('bad_request', HASH_IN_USE);
  }
  if (keys.length < KEYS_MAX || keys.some((key) => key.signingKey === '')) return undefined;
  return refuse('bad_request', `there are ${KEYS_MAX} keys: revoke one that is unused`);
}

function create(context: PlanContext, id: string, change: Change<'create'>): Result {
  const { tenant, name, hash, signingKey, policy } = change;
  const { keys } = context.state.feature(Keys).table;
  const result = withoutNewKey(keys, change);
  if (result !== undefined) return result;
  if (keys.length >= KEYS_MAX) {
    const revoked = keys.find((key) => key.signingKey === '')!;
    context.emit({ kind: 'keyRemove', id: revoked.id });
  }
  const fresh = { oldHash: '', oldUntilUs: 0, createdUs: dateUs(context) };
  context.emit({ kind: 'keyPut', id, tenant, name, hash, signingKey, policy, ...fresh });
  return done(id, false);
}

function rotate(
  context: PlanContext,
  key: StoredKey,
  { hash, graceSeconds }: Change<'rotate'>,
): Result {
  if (hash === key.hash) return done(key.id, true);
  const { keys } = context.state.feature(Keys).table;
  if (keys.some((it) => it.hash === hash || it.oldHash === hash))
    return refuse('bad_request', HASH_IN_USE);
  const oldUntilUs = graceSeconds === 0 ? 0 : dateUs(context) + graceSeconds * 1_000_000;
  context.emit({ ...key, hash, oldHash: key.hash, oldUntilUs });
  return done(key.id, false);
}

function dateUs({ state }: PlanContext): number {
  return state.calendar.dateUs(state.nowUs);
}

function done(id: string, existed: boolean): Result {
  return { kind: 'changeKey', id, existed };
}

function refuse(code: ErrorCode, message: string): Refused {
  return { kind: 'refused', code, message };
}
