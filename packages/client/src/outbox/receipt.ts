// The relay's requests to the broker (ADR 0100). A batch is one transaction, which also writes the set of its rows to
// a KV row, the receipt. It expects the receipt's last version, whose rows were deleted before the batch was read. So a
// repeat, a late request or a second relay stores nothing.

import type { Connection } from '../core/connection.ts';
import { QueenError } from '../errors.ts';
import { api } from '../http/paths.ts';
import { withMember } from '../input/json-text.ts';
import type { Row, RowSet } from './store.ts';
import { INDEPENDENT, PARTITION_HEADER, PRIORITY_HEADER } from './table.ts';

const NAMESPACE = 'queen-outbox';

/** What the requests need of their relay. */
export interface BrokerAccess {
  readonly connection: Connection;
  /** Runs a request to the broker, and keeps the lease meanwhile. */
  call<T>(request: (signal: AbortSignal) => Promise<T>): Promise<T>;
}

interface Response {
  readonly success?: boolean;
  readonly reason: string;
  readonly error: string;
  readonly results: readonly {
    readonly op?: string;
    readonly version?: number;
    readonly value?: RowSet;
    readonly duplicate?: boolean;
    readonly created?: boolean;
  }[];
}

interface Page {
  readonly rows: readonly { readonly key: string; readonly value: unknown }[];
  readonly truncated: boolean;
  readonly nextAfter: string | null;
}

/** The receipt of one outbox, and the version that the next batch expects. */
export class Receipt {
  readonly #access: BrokerAccess;
  readonly #key: string;
  #address: { readonly ns: string; readonly key: string };
  #version = 0;

  constructor(access: BrokerAccess, key: string) {
    this.#access = access;
    this.#key = key;
    this.#address = { ns: NAMESPACE, key };
  }

  /**
   * Chooses the receipt, and must come first. The first place that used the outbox's key keeps it, and a copy of the
   * database gets a receipt of its own. Returns those of the other places, since a database that has moved may still have their rows.
   */
  async open(place: string): Promise<RowSet[]> {
    const [ns, originKey] = [NAMESPACE, `${this.#key}/origin`];
    const found = new Map<string, unknown>();
    let page: Page | undefined;
    do {
      const after = page?.nextAfter ?? undefined;
      page = await this.#run<Page>({ op: 'getPrefix', ns, prefix: this.#key, after });
      for (const { key, value } of page.rows) found.set(key, value);
    } while (page.truncated);
    const claim = { op: 'putIfAbsent', ns, key: originKey, value: place, forever: true };
    const origin = found.get(originKey) ?? (await this.#run<{ value: unknown }>(claim)).value;
    if (origin !== place) this.#address = { ns, key: `${this.#key}/${place}` };
    for (const key of [originKey, this.#address.key]) found.delete(key);
    return [...found.values()] as RowSet[];
  }

  /** The rows of the last batch that was stored. The caller must delete them before it reads the next batch. */
  async read(): Promise<RowSet> {
    const { version, value } = await this.#run<Response['results'][0]>({
      op: 'get',
      ...this.#address,
    });
    this.#version = version ?? 0;
    return value ?? {};
  }

  /** Stores a batch, with `value` as its receipt. Returns how many rows the broker dropped as repeats. */
  async commit(batch: readonly Row[], value: RowSet): Promise<number> {
    const items = batch.filter(({ job }) => job === null).map((row) => encode(row, false));
    const put = {
      op: 'put',
      ...this.#address,
      value,
      forever: true,
      expect: this.#version,
      required: true,
    };
    const push = items.length === 0 ? '' : `{"type":"push","items":[${items.join()}]}`;
    let body = withMember({ kv: [put] }, 'operations', `[${push}]`);
    if (items.length < batch.length)
      body = `${body.slice(0, -1)},"jobs":[${this.#encodeJobs(batch)}]}`;
    const { success, reason, error, results } = await this.#post<Response>(api`/transaction`, body);
    if (success !== true) throw new QueenError(reason, error);
    this.#version = results.findLast(({ op }) => op === 'put')!.version!;
    return results.filter(({ duplicate, created }) => duplicate || created === false).length;
  }

  /**
   * The messages whose transaction ids the broker has, each of which would roll a batch back. It pushes their ids with
   * a condition that no partition meets. That stores nothing, and a duplicate is reported whatever it expects.
   */
  async findRepeats(batch: readonly Row[]): Promise<ReadonlySet<Row>> {
    const messages = batch.filter(({ job }) => job === null);
    if (messages.length === 0) return new Set();
    const items = messages.map(({ queue, partition, transactionId }) => {
      return {
        queue,
        partition,
        transactionId,
        payload: 0,
        expectedOffset: Number.MAX_SAFE_INTEGER,
      };
    });
    // If the broker refuses this, the batch's own request tells why, or its repeats are found one by one.
    const results = await this.#post<readonly { status: string }[]>(
      api`/push`,
      JSON.stringify({ items }),
    ).catch(() => []);
    return new Set(messages.filter((_, i) => results[i]?.status === 'duplicate'));
  }

  #encodeJobs(batch: readonly Row[]): string {
    const jobs = batch.filter(({ job }) => job !== null);
    const canFail = jobs.some(({ job }) => job!.includes('"dependsOn"'));
    const ids = new Set(batch.map(({ id }) => id));
    // A dependency that stays in the table is not missing: its dependant is refused, and tried again.
    const isComplete = (row: Row): boolean =>
      dependenciesOf(row).every((id) => ids.has(id) && BigInt(id) < BigInt(row.id));
    return jobs.map((row) => encode(row, canFail && isComplete(row))).join();
  }

  async #run<T>(operation: object): Promise<T> {
    return (await this.#post<{ results: T[] }>(api`/kv`, JSON.stringify([operation]))).results[0]!;
  }

  #post<T>(path: string, body: string): Promise<T> {
    const request = { method: 'POST', path, body, repeat: 'safe', parseJson: JSON.parse } as const;
    return this.#access.call((signal) =>
      this.#access.connection.http.send<T>({ ...request, signal }),
    );
  }
}

/** The ids of the rows whose jobs a row depends on. */
export function dependenciesOf({ dependencies }: Row): string[] {
  return dependencies?.split(',') ?? [];
}

/** Takes the priority and its mark out of a row's headers. An invalid one stays there, so the broker refuses the row. */
function splitHeaders(column: string | null): {
  headers: string | null;
  priority?: number;
  isNamed?: boolean;
} {
  if (!column?.includes('queen-')) return { headers: column };
  const others = JSON.parse(column) as Record<string, unknown>;
  const hasPriority = /^"?\d"?$/.test(JSON.stringify(others[PRIORITY_HEADER] ?? null));
  const isNamed = others[PARTITION_HEADER] === 'Default';
  if (!hasPriority && !isNamed) return { headers: column };
  const priority = Number(others[PRIORITY_HEADER]);
  if (hasPriority) delete others[PRIORITY_HEADER];
  if (isNamed) delete others[PARTITION_HEADER];
  return { headers: JSON.stringify(others), isNamed, ...(hasPriority && { priority }) };
}

function encode(
  { queue, partition, transactionId, payload, headers: column, job }: Row,
  mayFail: boolean,
): string {
  const { headers, priority, isNamed } = splitHeaders(column);
  const options =
    job === null
      ? undefined
      : (JSON.parse(job) as { id?: unknown; dependsOn?: unknown; deliverAt?: string });
  // An invalid time stays, so the broker refuses the row.
  const delayMs = Math.max(0, Date.parse(options?.deliverAt ?? '') - Date.now());
  const isUnplaced =
    partition === 'Default' ? !isNamed : job !== null && partition.startsWith(INDEPENDENT);
  // A job's own id tells a repeat already.
  const fields = {
    transactionId: options?.id ? undefined : transactionId,
    missingDependency: mayFail && options?.dependsOn ? 'fail' : undefined,
    // Rows must run in their order, and each of them.
    debounce: options && false,
    priority,
    ...options,
    ...(delayMs >= 0 && { deliverAt: undefined, delayMs }),
    queue,
    // The broker chooses by the priority.
    partition: isUnplaced ? undefined : partition,
  };
  return withMember(
    fields,
    'payload',
    headers === null ? payload : `${payload},"headers":${headers}`,
  );
}
