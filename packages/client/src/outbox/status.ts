// What waits in an outbox, for people and for Prometheus.

import { textOfRow } from './drivers.ts';
import type { Query } from './drivers.ts';
import { bytesOf, isEncodingError, literal } from './sql.ts';
import { LEASE_IS_VALID } from './store.ts';
import { isUpgraded } from './table.ts';
import type { Table } from './table.ts';

/** How many pages of the table an estimate reads. */
const SAMPLED_PAGES = 200;

/** Keeps a driver's plugin from taking the status for JSON, and parsing it with the texts in it. */
const PREFIX = 'status';

/** How much of the table one reading covers. */
interface Extent {
  /** How many ready rows, held rows and refused rows it counts before it estimates. */
  readonly counted: number;
  readonly listed: number;
  /** SQL for an id below which no row is ready. */
  readonly floor: string;
}

const ON_REQUEST: Extent = { counted: 100_000, listed: 100, floor: '0' };

/** A row that the broker did not take. It holds up the later rows of its partition. */
export interface RefusedRow {
  readonly id: string;
  readonly queue: string;
  readonly partition: string;
  readonly error: string;
  readonly attempts: number;
}

export interface OutboxStatus {
  /** All committed rows, including the refused ones. */
  readonly pending: number;
  readonly refused: number;
  /** Whether there are too many rows to count, which takes 100,000, so that the counts come from a sample. */
  readonly isEstimate: boolean;
  /** The age of the oldest row, or 0. */
  readonly lagSeconds: number;
  /** The name of the active relay. */
  readonly relay: string | null;
  /** Whether the table is still that of 0.5.0, which a relay refuses. See `upgrade()`. */
  readonly needsUpgrade: boolean;
  /** The oldest 100 of those that were counted. */
  readonly refusedRows: readonly RefusedRow[];
}

/** What one relay has done since its start. */
export interface RelayCounts {
  sent: number;
  duplicates: number;
  failures: number;
}

/** Its cost does not depend on the number of rows. */
export async function readStatus(
  query: Query,
  table: Table,
  extent = ON_REQUEST,
): Promise<OutboxStatus> {
  const rows = await query(statusSql(table, extent, (column) => column)).catch((error: unknown) => {
    if (!isEncodingError(error)) throw error;
    return query(statusSql(table, extent, (column) => bytesOf(column, 'escape')));
  });
  return JSON.parse(textOfRow(rows[0]).slice(PREFIX.length)) as OutboxStatus;
}

/** The result is text, because applications change how their driver parses other types. */
function statusSql(
  table: Table,
  { counted, listed, floor }: Extent,
  shown: (column: string) => string,
): string {
  const { rows, relay } = table;
  // With a limit that it knows, a planner that expects fewer rows reads and sorts the whole table.
  const first = (condition: string, order: string): string =>
    `SELECT id, created_at FROM ${rows} WHERE ${condition} ORDER BY ${order} LIMIT (SELECT ${counted})`;
  const total = (part: string): string => `(SELECT count(*), min(created_at) FROM (${part}) part)`;
  const share = `${SAMPLED_PAGES} / greatest(${SAMPLED_PAGES}.0,
    pg_relation_size(${literal(rows)}) / current_setting('block_size')::int)`;
  const estimate = (count: string): string =>
    `(SELECT round(count(${count}) / (${share})) FROM ${rows} TABLESAMPLE SYSTEM (100 * ${share}) REPEATABLE (0))`;
  return `WITH refused_rows AS (${first('error IS NOT NULL', 'queue, partition, id')})
    SELECT '${PREFIX}' || json_build_object(
      'pending', greatest(ready.count + held.count, CASE WHEN is_estimate THEN ${estimate('*')} END),
      'refused', greatest(refused.count, CASE refused.count WHEN ${counted} THEN ${estimate('error')} END),
      'isEstimate', is_estimate,
      'lagSeconds', greatest(0, extract(epoch FROM clock_timestamp() - least(ready.min, held.min, refused.min))),
      'relay', (SELECT holder FROM ${relay} WHERE held_until ${LEASE_IS_VALID}),
      'needsUpgrade', NOT ${isUpgraded(table)},
      'refusedRows', (SELECT coalesce(json_agg(listed), '[]') FROM (
        SELECT id::text, ${shown('queue')} AS queue, ${shown('partition')} AS partition, ${shown('error')} AS error, attempts
        FROM ${rows} r WHERE id = ANY (ARRAY(SELECT id FROM refused_rows ORDER BY id LIMIT ${listed})) ORDER BY r.id) listed)
    )::text AS status
    FROM ${total(first(`NOT is_held AND id >= ${floor}`, 'id'))} ready,
      ${total(first('is_held', 'queue, partition, id'))} held,
      ${total('TABLE refused_rows')} refused,
      LATERAL (SELECT ${counted} IN (ready.count, held.count, refused.count)) AS limits (is_estimate)`;
}

/** Prometheus' text format. Without a status, the gauges of the table are left out. */
export function metricsText(
  isActive: boolean,
  counts: RelayCounts,
  status: OutboxStatus | undefined,
): string {
  const metrics = [
    ['active', Number(isActive), '1 on the relay that sends.'],
    ['sent_total', counts.sent, 'Rows that were sent and deleted.'],
    ['duplicates_total', counts.duplicates, 'Rows that the broker dropped as repeats.'],
    ['failures_total', counts.failures, 'Failed attempts to use the database or the broker.'],
    ['pending_rows', status?.pending, 'Rows in the table; an estimate from 10,000.'],
    ['refused_rows', status?.refused, 'Rows that the broker has refused.'],
    ['lag_seconds', status?.lagSeconds, 'Age of the oldest row.'],
  ] as const;
  const lines = metrics.map(([suffix, value, help]) => {
    const [name, type] = [
      `queen_outbox_${suffix}`,
      suffix.endsWith('_total') ? 'counter' : 'gauge',
    ];
    return value === undefined
      ? ''
      : `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${value}\n`;
  });
  return lines.join('');
}
