// What waits in an outbox, for people and for Prometheus.

import type { Database, Table } from './table.ts';

const LISTED_MAX = 100;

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
  /** The age of the oldest row, or 0. */
  readonly lagSeconds: number;
  /** The name of the active relay. */
  readonly relay: string | null;
  /** The oldest 100. */
  readonly refusedRows: readonly RefusedRow[];
}

/** What one relay has done since its start. */
export interface RelayCounts {
  sent: number;
  duplicates: number;
  failures: number;
}

/** It reads the whole table. The result is text, because applications change how `pg` parses other types. */
export async function readStatus(database: Database, table: Table): Promise<OutboxStatus> {
  const { rows } = await database.query(`SELECT json_build_object(
    'pending', count(*),
    'refused', count(error),
    'lagSeconds', greatest(0, extract(epoch FROM clock_timestamp() - min(created_at))),
    'relay', (SELECT holder FROM ${table.relay} WHERE held_until > clock_timestamp()),
    'refusedRows', (SELECT coalesce(json_agg(listed), '[]') FROM (
      SELECT id::text, queue, partition, error, attempts FROM ${table.rows} r
      WHERE error IS NOT NULL ORDER BY r.id LIMIT ${LISTED_MAX}) listed)
  )::text AS status FROM ${table.rows}`);
  return JSON.parse((rows[0] as { status: string }).status) as OutboxStatus;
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
    ['pending_rows', status?.pending, 'Rows in the table.'],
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
