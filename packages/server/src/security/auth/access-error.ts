// The refusals of access control. `error` is one of Queen MQ's fixed texts where it has one, and
// `detail` says what to do. Neither ever quotes the request.

import { BrokerError } from '@queen-ts/protocol';
import type { ErrorCode } from '@queen-ts/protocol';

const REFUSALS = {
  no_token: ['unauthorized', 'Authentication required'],
  malformed: ['unauthorized', 'Bad token header'],
  algorithm: ['unauthorized', 'Unsupported token algorithm'],
  unknown_key: ['unauthorized', 'Unknown key ID'],
  signature: ['unauthorized', 'Invalid token signature'],
  expired: ['unauthorized', 'Token has expired'],
  not_yet_valid: ['unauthorized', 'Token not yet valid'],
  issued_in_future: ['unauthorized', 'Token issued in the future'],
  issuer: ['unauthorized', 'Invalid token issuer'],
  audience: ['unauthorized', 'Invalid token audience'],
  claims: ['unauthorized', 'Invalid token claims'],
  keys_unavailable: [
    'jwks_unavailable',
    'this node could not look up the key of the token in the JWKS yet; try again later',
  ],
  revoked: ['unauthorized', 'The key is unknown or revoked'],
  cp_token: ['unauthorized', 'x-queen-cp-token differs from QUEEN_PROXY_CP_TOKEN'],
  blocked: ['client_blocked', 'the subject is blocked from this key'],
  rate: [
    'client_rate_limited',
    'the rate limit of the key or the subject is reached; try again later',
  ],
  closed: ['forbidden', 'this route is closed to keys and client tokens: use a token with a role'],
  role: ['forbidden', 'Insufficient permissions'],
  scope: ['forbidden', 'Insufficient permissions'],
  origin: ['forbidden', 'cross-origin request refused: add the origin to QUEEN_CORS_ORIGINS'],
  page: [
    'forbidden',
    'the browser does not show which page sent this request, as with an image or a link: use the console, the SDK or curl',
  ],
  host: ['forbidden', 'unknown Host: add the name to QUEEN_ALLOWED_HOSTS'],
} as const satisfies Record<string, readonly [ErrorCode, string]>;

/** Why a request was refused; the label of `queen_auth_refused_total`. */
export type RefusalReason = keyof typeof REFUSALS;

/** A request that access control refuses. It has no `cause`: a library's error may hold the claims. */
export class AccessError extends BrokerError {
  readonly reason: RefusalReason;

  constructor(reason: RefusalReason, detail?: string, retryAfterSeconds?: number) {
    const [code, message] = REFUSALS[reason];
    super(code, message, {
      retryAfterSeconds,
      ...(detail !== undefined && { details: { detail } }),
    });
    this.reason = reason;
  }
}
