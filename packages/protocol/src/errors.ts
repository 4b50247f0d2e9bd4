// The one table of error codes: HTTP status, whether a retry can help, and what is known about the
// outcome. Codes are API; messages are for people.

/** `notApplied`: nothing happened. `unknown`: it may have happened; retry only idempotent requests. */
export type ErrorOutcome = 'notApplied' | 'unknown';

interface ErrorRow {
  readonly status: number;
  readonly retryable: boolean;
  readonly outcome: ErrorOutcome;
}

/** Every code the broker responds with. */
export const ERRORS = {
  bad_body: { status: 400, retryable: false, outcome: 'notApplied' },
  bad_request: { status: 400, retryable: false, outcome: 'notApplied' },
  /** Never reaches a client: the receiving node seals the payloads and sends the command again. */
  encryption_required: { status: 503, retryable: true, outcome: 'notApplied' },
  encryption_key_missing: { status: 400, retryable: false, outcome: 'notApplied' },
  ephemeral_bad_request: { status: 400, retryable: false, outcome: 'notApplied' },
  kv_bad_request: { status: 400, retryable: false, outcome: 'notApplied' },
  locks_bad_request: { status: 400, retryable: false, outcome: 'notApplied' },
  timers_bad_request: { status: 400, retryable: false, outcome: 'notApplied' },
  bad_where: { status: 400, retryable: false, outcome: 'notApplied' },
  where_mismatch: { status: 400, retryable: false, outcome: 'notApplied' },
  queue_not_found: { status: 400, retryable: false, outcome: 'notApplied' },
  source_not_found: { status: 400, retryable: false, outcome: 'notApplied' },
  bad_source: { status: 400, retryable: false, outcome: 'notApplied' },
  route_loop: { status: 400, retryable: false, outcome: 'notApplied' },
  too_many_sources: { status: 400, retryable: false, outcome: 'notApplied' },
  too_many_readers: { status: 400, retryable: false, outcome: 'notApplied' },
  reading_queue: { status: 400, retryable: false, outcome: 'notApplied' },
  /** The request asks for a feature that is not implemented, and ignoring it would give a wrong result. */
  not_supported: { status: 400, retryable: false, outcome: 'notApplied' },
  /** A request for a client token cannot be used. */
  invalid_request: { status: 400, retryable: false, outcome: 'notApplied' },
  /** The token is missing or not valid. */
  unauthorized: { status: 401, retryable: false, outcome: 'notApplied' },
  ephemeral_quota_exceeded: { status: 403, retryable: false, outcome: 'notApplied' },
  /** The caller may not use this route or this queue. */
  forbidden: { status: 403, retryable: false, outcome: 'notApplied' },
  /** The grants of a key or client token do not cover a name. */
  scope_denied: { status: 403, retryable: false, outcome: 'notApplied' },
  scope_invalid: { status: 403, retryable: false, outcome: 'notApplied' },
  client_blocked: { status: 403, retryable: false, outcome: 'notApplied' },
  /** A route that members use among themselves. */
  internal_only: { status: 403, retryable: false, outcome: 'notApplied' },
  /** The tenant is suspended. */
  feature_gated: { status: 403, retryable: false, outcome: 'notApplied' },
  /** The tenant's quota of queues. */
  quota_exceeded: { status: 403, retryable: false, outcome: 'notApplied' },
  /** The tenant's quota of stored bytes. */
  storage_quota_exceeded: { status: 403, retryable: false, outcome: 'notApplied' },
  timer_horizon_exceeded: { status: 403, retryable: false, outcome: 'notApplied' },
  ephemeral_queue_not_found: { status: 404, retryable: false, outcome: 'notApplied' },
  kafka_group_not_found: { status: 404, retryable: false, outcome: 'notApplied' },
  schedule_not_found: { status: 404, retryable: false, outcome: 'notApplied' },
  job_not_found: { status: 404, retryable: false, outcome: 'notApplied' },
  pool_not_found: { status: 404, retryable: false, outcome: 'notApplied' },
  key_unknown: { status: 404, retryable: false, outcome: 'notApplied' },
  no_such_route: { status: 404, retryable: false, outcome: 'notApplied' },
  method_not_allowed: { status: 405, retryable: false, outcome: 'notApplied' },
  /** A promotion or a change of the fence does not fit the state of the two sites. */
  link_conflict: { status: 409, retryable: false, outcome: 'notApplied' },
  feed_reset: { status: 409, retryable: false, outcome: 'notApplied' },
  precondition_failed: { status: 409, retryable: false, outcome: 'notApplied' },
  job_not_held: { status: 409, retryable: false, outcome: 'notApplied' },
  job_ended: { status: 409, retryable: false, outcome: 'notApplied' },
  job_not_retryable: { status: 409, retryable: false, outcome: 'notApplied' },
  task_conflict: { status: 409, retryable: false, outcome: 'notApplied' },
  has_readers: { status: 409, retryable: false, outcome: 'notApplied' },
  has_copies: { status: 409, retryable: false, outcome: 'notApplied' },
  key_ambiguous: { status: 409, retryable: false, outcome: 'notApplied' },
  body_too_large: { status: 413, retryable: false, outcome: 'notApplied' },
  history_full: { status: 413, retryable: false, outcome: 'notApplied' },
  name_too_long: { status: 413, retryable: false, outcome: 'notApplied' },
  /** A KV key or value, or the payload of a timer or schedule. */
  payload_too_large: { status: 413, retryable: false, outcome: 'notApplied' },
  too_large: { status: 413, retryable: false, outcome: 'notApplied' },
  unsupported_encoding: { status: 415, retryable: false, outcome: 'notApplied' },
  overloaded: { status: 429, retryable: true, outcome: 'notApplied' },
  queue_full: { status: 429, retryable: true, outcome: 'notApplied' },
  rate_limited: { status: 429, retryable: true, outcome: 'notApplied' },
  client_rate_limited: { status: 429, retryable: true, outcome: 'notApplied' },
  internal: { status: 500, retryable: false, outcome: 'unknown' },
  /** A repeat of a request that was applied, and whose result was too large to remember. */
  result_not_kept: { status: 500, retryable: false, outcome: 'unknown' },
  retry: { status: 503, retryable: true, outcome: 'unknown' },
  no_leader: { status: 503, retryable: true, outcome: 'notApplied' },
  timeout: { status: 503, retryable: true, outcome: 'unknown' },
  outcome_unknown: { status: 503, retryable: true, outcome: 'unknown' },
  maintenance: { status: 503, retryable: true, outcome: 'notApplied' },
  /** The cluster is a standby, or is fenced for a switch to one. */
  standby: { status: 503, retryable: true, outcome: 'notApplied' },
  /** The request needs a newer cluster version than every member supports. */
  cluster_version: { status: 503, retryable: true, outcome: 'notApplied' },
  /** The node has no keys to verify tokens with yet. */
  jwks_unavailable: { status: 503, retryable: true, outcome: 'notApplied' },
  /** Keys need authentication to be on. */
  not_configured: { status: 503, retryable: false, outcome: 'notApplied' },
  shutting_down: { status: 503, retryable: true, outcome: 'notApplied' },
  ephemeral_disabled: { status: 503, retryable: true, outcome: 'notApplied' },
  timers_disabled: { status: 503, retryable: true, outcome: 'notApplied' },
  kv_disabled: { status: 503, retryable: true, outcome: 'notApplied' },
  /** The memory that this node has for ephemeral queues is used up. */
  ephemeral_unavailable: { status: 503, retryable: true, outcome: 'notApplied' },
  /** This node does not own the partition, or the owner is unknown. */
  owner_moved: { status: 503, retryable: true, outcome: 'notApplied' },
  /** The owner of the partition did not respond. */
  ephemeral_forward_failed: { status: 503, retryable: true, outcome: 'unknown' },
  encryption_key_mismatch: { status: 503, retryable: false, outcome: 'notApplied' },
  storage_full: { status: 507, retryable: true, outcome: 'notApplied' },
  /** The memory budget of KV rows and timers is used up. Only a deletion or an operator helps. */
  state_full: { status: 507, retryable: false, outcome: 'notApplied' },
} as const satisfies Record<string, ErrorRow>;

/** A stable error code. */
export type ErrorCode = keyof typeof ERRORS;

/** An operating error that reaches a client: an expected failure, not a bug. */
export class BrokerError extends Error {
  override readonly name = 'BrokerError';
  readonly code: ErrorCode;
  readonly details: Readonly<Record<string, unknown>> | undefined;
  /** The value of `Retry-After`. The default depends on the status. */
  readonly retryAfterSeconds: number | undefined;

  constructor(
    code: ErrorCode,
    message: string,
    options: {
      readonly details?: Readonly<Record<string, unknown>>;
      readonly cause?: unknown;
      readonly retryAfterSeconds?: number | undefined;
    } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.details = options.details;
    this.retryAfterSeconds = options.retryAfterSeconds;
  }
}
