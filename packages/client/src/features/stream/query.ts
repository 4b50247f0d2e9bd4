// The requests of one registered query to `/streams/v1`.

import { QueenError } from '../../errors.ts';
import type { HttpClient } from '../../http/http-client.ts';
import type { BodyOf, ResponseOf } from '../../http/routes.ts';
import { sendPersistently } from '../../http/send-persistently.ts';

const RETRY_MS = 500;

/** What a registration sends. */
export type Registration = BodyOf<'POST /streams/v1/queries'>;

/** A partition's state, and the broker's time when it was read. */
export type StoredState = ResponseOf<'POST /streams/v1/state/get'>;

/** A page of the partitions that have state. */
export type PartitionPage = ResponseOf<'POST /streams/v1/state/partitions'>;

/** Why a cycle was not applied. `wasInDoubt` says that an earlier attempt at it may have been. */
export interface CycleFailure {
  readonly error: QueenError;
  readonly wasInDoubt: boolean;
  /** It exceeds a limit or holds something invalid, so a part of it may pass. */
  readonly isContentRefused: boolean;
}

/** Registers a query and returns its id. The codes of the errors are those of Queen MQ's client. */
export async function register(http: HttpClient, registration: Registration): Promise<string> {
  try {
    return (await http.call('POST /streams/v1/queries', { body: registration })).query_id;
  } catch (caught) {
    const cause = caught as QueenError;
    const { status, retryable, outcomeKnown, retryAfterSeconds, body } = cause;
    const details = { status, retryable, outcomeKnown, retryAfterSeconds, body, cause };
    const query = `query ${JSON.stringify(registration.name)}`;
    if (status !== 409) {
      const message = `${query} could not be registered: ${cause.message}`;
      throw new QueenError('STREAMS_REGISTER_FAILED', message, details);
    }
    const message =
      `config_hash mismatch: ${query} is registered with other steps. ` +
      'Choose another queryId, or pass reset: true to discard its state';
    throw new QueenError('STREAMS_CONFIG_HASH_MISMATCH', message, details);
  }
}

/** Requests are repeated while their failure is temporary, until `signal` aborts. */
export class RegisteredQuery {
  readonly #http: HttpClient;
  readonly #query: { readonly id: string; readonly configHash: string; readonly group: string };
  readonly #signal: AbortSignal;

  constructor(
    http: HttpClient,
    query: { readonly id: string; readonly configHash: string; readonly group: string },
    signal: AbortSignal,
  ) {
    this.#http = http;
    this.#query = query;
    this.#signal = signal;
  }

  /** Without `keys`, the whole state of the partition. */
  readState(partitionId: string, keys: readonly string[] = []): Promise<StoredState> {
    return this.#post('state/get', { partition_id: partitionId, keys });
  }

  listPartitions(after: string | null): Promise<PartitionPage> {
    return this.#post('state/partitions', { consumer_group: this.#query.group, after });
  }

  /**
   * A repeat needs no idempotency key: the lease or the state's version refuses a second commit.
   * @param items the messages to push, as JSON text.
   */
  async commit(cycle: object, items: readonly string[]): Promise<CycleFailure | undefined> {
    const { group, configHash } = this.#query;
    let wasInDoubt = false;
    try {
      const body = await this.#post<{ success: boolean; error: string; reason: string }>(
        'cycle',
        { ...cycle, consumer_group: group, config_hash: configHash },
        {
          members: `,"push_items":[${items.join(',')}]`,
          onUnknownOutcome: () => void (wasInDoubt = true),
        },
      );
      if (body.success) return undefined;
      const { reason } = body;
      const error = new QueenError('cycle_refused', body.error, { status: 200, body, reason });
      return { error, wasInDoubt, isContentRefused: reason === 'too_large' };
    } catch (error) {
      if (!(error instanceof QueenError) || (error.status !== 400 && error.status !== 413))
        throw error;
      return { error, wasInDoubt, isContentRefused: true };
    }
  }

  /** `members` is JSON text to add to the body, each member with a comma in front. */
  #post<T>(
    route: string,
    fields: object,
    { members = '', onUnknownOutcome = (): void => {} } = {},
  ): Promise<T> {
    const body = `${JSON.stringify({ query_id: this.#query.id, ...fields }).slice(0, -1)}${members}}`;
    const path = `/streams/v1/${route}`;
    // State has a tag for each `bigint`, so a large number in it must stay a number.
    const parseJson = JSON.parse;
    const request = {
      method: 'POST',
      path,
      body,
      repeat: 'safe',
      parseJson,
      onUnknownOutcome,
    } as const;
    return sendPersistently(
      this.#http,
      request,
      RETRY_MS,
      () => !this.#signal.aborted,
    ) as Promise<T>;
  }
}
