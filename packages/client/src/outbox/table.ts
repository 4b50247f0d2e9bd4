// The outbox's tables: their names, and the SQL that creates them.

import { invalidArgument } from '../errors.ts';

/** PostgreSQL cuts names at 63 bytes, and the table's gets suffixes. */
const TABLE_NAME = /^(?:([a-z_][a-z0-9_]{0,62})\.)?([a-z_][a-z0-9_]{0,49})$/;

/** A connection of `pg`, or anything else that runs SQL with `$1` parameters. */
export interface Database {
  query(text: string, values?: unknown[]): PromiseLike<{ readonly rows: unknown[] }>;
}

/** The names of one outbox. All but `name` are quoted and qualified for SQL. */
export interface Table {
  /** Also the channel of its notifications. */
  readonly name: string;
  readonly rows: string;
  readonly relay: string;
  readonly notify: string;
}

/** Throws `invalid_argument`. */
export function tableNamed(text: string): Table {
  const [, schema, name] = (typeof text === 'string' && TABLE_NAME.exec(text)) || [];
  if (name === undefined)
    throw invalidArgument('table must be a name or schema.name, of at most 50 of a-z, 0-9 and "_"');
  const quoted = (suffix: string): string => `${schema ? `"${schema}".` : ''}"${name}${suffix}"`;
  return { name, rows: quoted(''), relay: quoted('_relay'), notify: quoted('_notify') };
}

/** `payload` is `json`, because `jsonb` would rewrite numbers, reorder keys and refuse `\u0000`. */
export function schemaOf({ name, rows, relay, notify }: Table): string {
  return `CREATE TABLE ${rows} (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  queue text NOT NULL,
  partition text NOT NULL DEFAULT 'Default',
  payload json NOT NULL,
  headers jsonb,
  transaction_id text NOT NULL DEFAULT gen_random_uuid(),
  job jsonb,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  -- The other columns belong to the relay.
  nonce integer NOT NULL DEFAULT floor(random() * 2147483647),
  bytes integer GENERATED ALWAYS AS (octet_length(payload::text) + octet_length(transaction_id)
    + coalesce(octet_length(headers::text), 0) + coalesce(octet_length(job::text), 0)) STORED,
  is_held boolean NOT NULL DEFAULT false,
  error text,
  attempts integer NOT NULL DEFAULT 0,
  retry_at timestamptz,
  CONSTRAINT names_are_not_empty CHECK (queue <> '' AND partition <> ''),
  CONSTRAINT names_fit_411_bytes CHECK (octet_length(queue) + octet_length(partition) <= 411),
  CONSTRAINT job_is_an_object CHECK (jsonb_typeof(job) = 'object'),
  CONSTRAINT row_fits_64_mib CHECK (bytes <= 67108864)
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 10000);
CREATE INDEX "${name}_ready" ON ${rows} (id) WHERE NOT is_held;
CREATE INDEX "${name}_held" ON ${rows} (queue, partition, id) WHERE is_held;
CREATE INDEX "${name}_refused" ON ${rows} (queue, partition, id) WHERE error IS NOT NULL;
CREATE INDEX "${name}_jobs" ON ${rows} ((job ->> 'id')) WHERE job IS NOT NULL;

CREATE TABLE IF NOT EXISTS ${relay} (
  is_only boolean PRIMARY KEY DEFAULT true CHECK (is_only),
  outbox_id uuid NOT NULL DEFAULT gen_random_uuid(),
  holder text NOT NULL,
  held_until timestamptz NOT NULL
);

CREATE OR REPLACE FUNCTION ${notify}() RETURNS trigger LANGUAGE plpgsql
  AS $$ BEGIN NOTIFY "${name}"; RETURN NULL; END $$;
CREATE TRIGGER wake_relay AFTER INSERT ON ${rows} EXECUTE FUNCTION ${notify}();
`;
}

/** Creates what is missing. Unlike `IF NOT EXISTS`, it is safe beside itself, and locks no table that exists. */
export function installationOf(table: Table): string {
  return `DO $install$ BEGIN
  IF to_regclass('${table.rows}') IS NULL THEN ${schemaOf(table)} END IF;
EXCEPTION WHEN duplicate_table OR duplicate_object OR unique_violation THEN
  IF to_regclass('${table.rows}') IS NULL THEN RAISE; END IF;
END $install$`;
}
