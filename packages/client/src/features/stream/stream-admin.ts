// Looks at registered stream queries and their state from outside, and deletes them.

import type { StreamPartitionList, StreamQuery, StreamStateRows } from '../../admin/responses.ts';
import type { HttpClient } from '../../http/http-client.ts';
import { knownKeys, nonEmpty } from '../../input/arguments.ts';
import { refuseExtra } from '../../input/narrowing.ts';

/**
 * Every method but `state()` needs the read-write role.
 *
 * @example
 * const [query] = await queen.streams.list();
 * const { partitions } = await queen.streams.partitions(query.query_id);
 */
export class StreamAdmin {
  readonly #http: HttpClient;

  constructor(http: HttpClient) {
    this.#http = http;
  }

  /** Every registered query. */
  async list(): Promise<readonly StreamQuery[]> {
    return (await this.#http.call('GET /streams/v1/queries')).queries;
  }

  /** A page of the partitions in which a query has state. `limit` is at most 1000, the default. */
  async partitions(
    queryId: string,
    page: { readonly after?: string | null | undefined; readonly limit?: number | undefined } = {},
  ): Promise<StreamPartitionList> {
    knownKeys('partitions()', page, ['after', 'limit']);
    const body = { ...page, query_id: queryId };
    return this.#http.call('POST /streams/v1/state/partitions', { body, repeat: 'safe' });
  }

  /** The rows that a query keeps for one partition, such as its open windows. */
  async state(queryId: string, partitionId: string): Promise<StreamStateRows> {
    const body = { query_id: queryId, partition_id: partitionId };
    return this.#http.call('POST /streams/v1/state/get', { body, repeat: 'safe' });
  }

  /** Deletes a query, by its name or id, with its state. Its consumer group stays. */
  async delete(query: string, ...extra: never[]): Promise<{ readonly deleted: boolean }> {
    refuseExtra('streams.delete()', extra, 'it deletes the state of the query in all partitions');
    const params = { query: nonEmpty('the query', query) };
    return this.#http.call('DELETE /streams/v1/queries/:query', { params });
  }
}
