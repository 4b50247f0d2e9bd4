// The outbox's tables: their names, and the SQL that creates and upgrades them.

import { invalidArgument } from '../errors.ts';
import { textOfRow } from './drivers.ts';
import type { Query } from './drivers.ts';
import type { PostgresClient } from './postgres.ts';
import { literal, noTransactionTimeout } from './sql.ts';

/** PostgreSQL cuts names at 63 bytes, and the table's gets suffixes. */
const TABLE_NAME = /^(?:([a-z_][a-z0-9_]{0,62})\.)?([a-z_][a-z0-9_]{0,49})$/;

/** The default table, and the start of the name of its own schema. */
const DEFAULT_NAME = 'queen_outbox';

/** `install()` blocks writers while it indexes a table of 0.5.0, so it does that only up to this size. */
const SMALL_TABLE_BYTES = 4 << 20;

/** Holds a message's priority in the column `headers`, so that tables of 0.5.0 need no migration. No real header has this prefix. */
export const PRIORITY_HEADER = 'queen-priority';
/** Marks a row with a priority that has named the partition `Default`, which is also the column's default. */
export const PARTITION_HEADER = 'queen-partition';
/** With its id, the partition of a job that needs no order, so that its refusal holds up no other row. It is not sent. */
export const INDEPENDENT = 'Default/queen-job:';

/** The names of one outbox. All but `name` are quoted and qualified for SQL. */
export interface Table {
  /** Also the channel of its notifications. */
  readonly name: string;
  readonly schema: string | undefined;
  readonly rows: string;
  readonly relay: string;
  readonly notify: string;
  /** The index by queue and partition, which tables of 0.5.0 lack. */
  readonly turns: string;
  /** Only until {@link locate} has found the default table: SQL for the name of its schema. */
  readonly home?: string;
  /** Only until {@link locate} has compared it with the search path: the `schema` of the database's URL. */
  readonly urlSchema?: string | undefined;
}

/** A name without a schema is in the search path. Throws `invalid_argument`. */
export function tableNamed(text: string | undefined, inSchema?: string): Table {
  if (text === undefined) return { ...tableNamed(DEFAULT_NAME), home: homeOf() };
  const [, schemaName = inSchema, name] = (typeof text === 'string' && TABLE_NAME.exec(text)) || [];
  if (name === undefined)
    throw invalidArgument('table must be a name or schema.name, of at most 50 of a-z, 0-9 and "_"');
  const schema = schemaName && `"${schemaName.replaceAll('"', '""')}"`;
  const quoted = (suffix: string): string => `${schema ? `${schema}.` : ''}"${name}${suffix}"`;
  const [rows, relay, notify, turns] = [
    quoted(''),
    quoted('_relay'),
    quoted('_notify'),
    quoted('_turns'),
  ];
  return { name, schema, rows, relay, notify, turns };
}

/**
 * The default table is outside the application's schema, where migration tools would drop it. Applications that share a
 * database keep separate outboxes: each schema has its own. A table that exists in the application's schema stays in use.
 */
function homeOf(): string {
  const path = 'current_schemas(false)';
  const own = (of: string): string =>
    `('${DEFAULT_NAME}' || coalesce('_' || nullif(${of}, 'public'), ''))::name`;
  return `coalesce((
    SELECT home FROM unnest(${path}) WITH ORDINALITY AS path (app, i),
      unnest(ARRAY[${own('app')}, app]) WITH ORDINALITY AS homes (home, j)
    WHERE EXISTS (SELECT FROM pg_class WHERE relname = '${DEFAULT_NAME}' AND relnamespace = to_regnamespace(quote_ident(home)))
    ORDER BY i, j LIMIT 1), ${own(`(${path})[1]`)})::text`;
}

/** Finds where the default table is, or belongs. The answer is not kept: the next call may have another database or search path. */
export async function locate(table: Table, query: Query): Promise<Table> {
  if (table.schema === undefined && table.urlSchema !== undefined)
    await checkUrlSchema(table, query);
  if (table.home === undefined) return table;
  const [row] = await query(`SELECT ${table.home} AS home`);
  return tableNamed(table.name, textOfRow(row));
}

/** Some writers follow a URL's `schema`, as Prisma 6 does, and others the search path, as Prisma 7 and `pg` do. */
async function checkUrlSchema({ name, urlSchema }: Table, query: Query): Promise<void> {
  if ((await query(`SELECT 1 WHERE current_schema() = ${literal(urlSchema!)}`)).length > 0) return;
  const found = await query(`SELECT relnamespace::regnamespace::text || '.' || relname AS name
    FROM pg_class WHERE relname = '${name}' AND relkind IN ('r', 'p') ORDER BY 1 LIMIT 10`);
  const names = found.map(textOfRow).join(', ');
  throw invalidArgument(
    `the URL has schema=${urlSchema}, but the search path begins elsewhere, so writers may use another table: ` +
      `give writers, relays and commands the same table as schema.name, with the option table or --table${names && ` (the database has ${names})`}`,
  );
}

/** SQL for: the table has the index {@link Table.turns}, and that is complete. */
export function isUpgraded({ turns }: Table): string {
  return `EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass(${literal(turns)}) AND indisvalid)`;
}

/** In the order of bytes, the partitions of one key are adjacent. */
function turnsIndex({ name, rows }: Table): string {
  return `"${name}_turns" ON ${rows} (queue COLLATE "C", partition COLLATE "C", id) WHERE NOT is_held`;
}

/** `CREATE SCHEMA IF NOT EXISTS` needs the right to create one even if it exists. */
function schemaCreation({ schema }: Table): string {
  if (schema === undefined) return '';
  return `IF to_regnamespace(${literal(schema)}) IS NULL THEN CREATE SCHEMA ${schema}; END IF;`;
}

/** The SQL for a migration tool. */
export function schemaOf(table: Table): string {
  if (table.home !== undefined)
    return `DO $outbox$
DECLARE
  previous_path text := current_setting('search_path');
  outbox_schema text := quote_ident(${table.home});
BEGIN
IF to_regnamespace(outbox_schema) IS NULL THEN EXECUTE 'CREATE SCHEMA ' || outbox_schema; END IF;
PERFORM set_config('search_path', outbox_schema, true);

${tablesOf(table)}
PERFORM set_config('search_path', previous_path, true);
END $outbox$;
`;
  const creation = schemaCreation(table);
  return `${creation && `DO $$ BEGIN ${creation} END $$;\n\n`}${tablesOf(table)}`;
}

/** `payload` is `json`, because `jsonb` would rewrite numbers, reorder keys and refuse `\u0000`. */
function tablesOf(table: Table): string {
  const { name, rows, relay, notify } = table;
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
CREATE INDEX ${turnsIndex(table)};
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

/**
 * Creates what is missing. Unlike `IF NOT EXISTS`, it is safe beside itself, and locks no table that is up to date.
 * It leaves a table of 0.5.0 as it is if that is large, busy or another role's.
 */
export function installationOf(table: Table): string {
  const rows = `to_regclass(${literal(table.rows)})`;
  const refusal = `this role may not create the schema ${table.schema}: let the database's owner run CREATE SCHEMA ${table.schema} AUTHORIZATION `;
  return `DO ${literal(`DECLARE timeout text := current_setting('lock_timeout'); BEGIN
  IF ${rows} IS NULL THEN
    BEGIN ${schemaCreation(table)} EXCEPTION WHEN duplicate_schema OR unique_violation THEN
    WHEN insufficient_privilege THEN RAISE insufficient_privilege USING MESSAGE = ${literal(refusal)} || quote_ident(current_user);
    END;
    BEGIN ${tablesOf(table)}
    EXCEPTION WHEN duplicate_table OR duplicate_object OR unique_violation THEN
      IF ${rows} IS NULL THEN RAISE; END IF;
    END;
  ELSIF to_regclass(${literal(table.turns)}) IS NULL AND pg_relation_size(${rows}) <= ${SMALL_TABLE_BYTES} THEN
    BEGIN
      SET LOCAL lock_timeout = 100;
      LOCK ${table.rows} IN SHARE MODE;
      IF pg_relation_size(${rows}) <= ${SMALL_TABLE_BYTES} THEN CREATE INDEX ${turnsIndex(table)}; END IF;
      PERFORM set_config('lock_timeout', timeout, true);
    EXCEPTION WHEN lock_not_available OR insufficient_privilege OR read_only_sql_transaction
      OR duplicate_table OR unique_violation THEN
    END;
  END IF;
END`)}`;
}

/**
 * Builds the missing index while writers and relays go on. It replaces what an interrupted build has left.
 * The session must be the client's own, because its settings and a lock stay.
 */
export async function upgradeTable(client: PostgresClient, table: Table): Promise<void> {
  const holds = async (condition: string): Promise<boolean> =>
    (await client.query(`SELECT WHERE ${condition}`)).rows.length > 0;
  await client.query(
    `SET statement_timeout = 0; SET lock_timeout = 0; ${noTransactionTimeout(false)}`,
  );
  if (
    !(await holds(
      `pg_try_advisory_lock(${literal(table.rows)}::regclass::oid::int, hashtext('queen-ts upgrade'))`,
    ))
  )
    throw new Error('another process is upgrading the outbox: wait for it to end');
  if (await holds(isUpgraded(table))) return;
  await client.query(`DROP INDEX CONCURRENTLY IF EXISTS ${table.turns}`);
  await client.query(`CREATE INDEX CONCURRENTLY ${turnsIndex(table)}`);
}
