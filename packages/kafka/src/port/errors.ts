// The one mapping from the broker's error codes to Kafka's. The code depends on the API, because clients retry
// different codes in each: a Java consumer throws on 5 or 7 in a Fetch, for example.

import { BrokerError, ERRORS } from '@queen-ts/protocol';
import type { ErrorCode } from '@queen-ts/protocol';
import { ERROR } from '../wire/error-codes.ts';

/** APIs whose clients treat errors alike. `fetch` includes ListOffsets, and `commit` is OffsetCommit. */
export type ApiFamily = 'produce' | 'fetch' | 'metadata' | 'group' | 'commit' | 'admin';

/** An error as the fields of a response. */
export interface Failure {
  readonly errorCode: number;
  readonly errorMessage: string;
}

/** A BrokerError, or a refusal of the planner. */
type Cause = { readonly code: ErrorCode; readonly message: string };

/** A message may quote a name of 32 KiB, and must fit into a Kafka string. */
const MESSAGE_LENGTH_MAX = 1000;

/** Nothing happened, and the client should try again. */
const UNAVAILABLE: Readonly<Record<ApiFamily, number>> = {
  produce: ERROR.NOT_LEADER_OR_FOLLOWER,
  fetch: ERROR.NOT_LEADER_OR_FOLLOWER,
  metadata: ERROR.LEADER_NOT_AVAILABLE,
  group: ERROR.COORDINATOR_NOT_AVAILABLE,
  commit: ERROR.COORDINATOR_NOT_AVAILABLE,
  admin: ERROR.REQUEST_TIMED_OUT,
};

/** A Kafka error with its text. */
export function failure(errorCode: number, message: string): Failure {
  return { errorCode, errorMessage: message.slice(0, MESSAGE_LENGTH_MAX) };
}

/** Translates an error or a refusal of the broker. */
export function failureOf({ code, message }: Cause, family: ApiFamily): Failure {
  return failure(kafkaCodeOf(code, family), message);
}

/** Translates a caught BrokerError, and throws anything else again. */
export function caughtFailure(error: unknown, family: ApiFamily): Failure {
  if (error instanceof BrokerError) return failureOf(error, family);
  throw error;
}

function kafkaCodeOf(code: ErrorCode, family: ApiFamily): number {
  const { status, retryable, outcome } = ERRORS[code];
  if (code === 'forbidden') {
    const isGroup = family === 'group' || family === 'commit';
    return isGroup ? ERROR.GROUP_AUTHORIZATION_FAILED : ERROR.TOPIC_AUTHORIZATION_FAILED;
  }
  if (family === 'produce') {
    if (code === 'storage_full' || code === 'maintenance') return ERROR.KAFKA_STORAGE_ERROR;
    if (status === 413) return ERROR.MESSAGE_TOO_LARGE;
  }
  if (retryable) {
    const isInDoubt = outcome === 'unknown' && (family === 'produce' || family === 'commit');
    return isInDoubt ? ERROR.REQUEST_TIMED_OUT : UNAVAILABLE[family];
  }
  // Quotas, a suspended tenant, a full state and a missing key all need an operator.
  if (status === 403 || status === 507 || code === 'encryption_key_missing') {
    return ERROR.POLICY_VIOLATION;
  }
  return status < 500 ? ERROR.INVALID_REQUEST : ERROR.UNKNOWN_SERVER_ERROR;
}
