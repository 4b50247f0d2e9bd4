// Runs SQL with the application's own driver or ORM. Each is known by its shape, so that none is a dependency.

import { invalidArgument } from '../errors.ts';

/** A connection of `pg`, or anything else that runs SQL with `$1` parameters. */
export interface Database {
  query(text: string, values?: unknown[]): PromiseLike<{ readonly rows: unknown[] }>;
}

/** A {@link Database}, one whose `query()` gives a list, or an object of TypeORM, Prisma, Kysely, Knex, Drizzle, Sequelize or postgres.js. */
export type AnyDatabase =
  | {
      query(
        text: string,
        values?: unknown[],
      ): PromiseLike<Awaited<ReturnType<Database['query']>> | unknown[]>;
    }
  | { getQueryInterface: unknown }
  | { $queryRawUnsafe: unknown }
  | { executeQuery: unknown }
  | { raw: unknown }
  | { execute: unknown }
  | { unsafe: unknown }
  | { afterCommit: unknown };

/** Runs one statement, which has at most the parameter `$1`, and gives its rows. */
export type Query = (text: string, value?: string) => Promise<unknown[]>;

// oxlint-disable-next-line typescript/no-explicit-any -- The shapes are checked where they are used.
type Shape = Record<string, any>;

interface Driver {
  /** What to pass in its place, if the object runs each statement on any connection of a pool. */
  readonly advice: string | false;
  run(text: string, values: string[]): unknown;
}

/** Throws `invalid_argument` for an unknown object. */
export function queryOf(database: AnyDatabase): Query {
  return queryWith(driverOf(database));
}

/** Also throws for a pool, whose statement would outlast the rollback of the caller's transaction. */
export function transactionQueryOf(connection: AnyDatabase): Query {
  const driver = driverOf(connection);
  if (driver.advice === false) return queryWith(driver);
  throw invalidArgument(
    `pass the connection that runs your transaction, not a pool: use ${driver.advice}`,
  );
}

/** The only column of a row. Applications change how their driver names columns. */
export function textOfRow(row: unknown): string {
  return Object.values(row as Record<string, string>)[0]!;
}

function queryWith(driver: Driver): Query {
  return async (text, value) => {
    const result = await driver.run(text, value === undefined ? [] : [value]);
    const rows: unknown = Array.isArray(result) ? result : (Object(result) as Shape)['rows'];
    if (Array.isArray(rows)) return rows;
    throw invalidArgument(
      'the connection has given no list of rows, so it may not have run the statement: pass one whose query(text, values) resolves with a list or { rows }',
    );
  };
}

function driverOf(database: unknown): Driver {
  const it = Object(database) as Shape;
  const has = (method: string): boolean => typeof it[method] === 'function';
  const inCallback = 'the argument of the callback of transaction()';
  if (has('$queryRawUnsafe'))
    return {
      advice: has('$connect') && 'the argument of the callback of $transaction()',
      run: (text, values) => it['$queryRawUnsafe'](text, ...values),
    };
  if (has('executeQuery') && has('selectFrom'))
    return {
      advice: !it['isTransaction'] && 'the argument of the callback of transaction().execute()',
      run: (sql, parameters) => {
        const query = { kind: 'RawNode', sqlFragments: [sql], parameters: [] };
        return it['executeQuery']({ sql, parameters, query, queryId: { queryId: 'outbox' } });
      },
    };
  // Prisma 8 runs plans.
  if (has('query') && has('execute') && typeof it['raw']?.sql === 'function')
    return {
      advice: has('runtime') && inCallback,
      run: (text, values) => runAsPlan(it, text, values),
    };
  if (has('raw') && has('queryBuilder'))
    return {
      advice: !it['isTransaction'] && inCallback,
      run: (text, values) => it['raw'](text.replace('$1', '?'), values),
    };
  // Neon's `unsafe()` only marks text for a template, and its `query()` commits each statement at once.
  if (has('unsafe') && has('transaction') && !has('begin'))
    throw invalidArgument(
      "Neon's HTTP driver has no open transaction for the outbox to join: use a client of its Pool, or drizzle-orm/neon-serverless",
    );
  if (has('unsafe'))
    return {
      advice:
        has('end') &&
        !has('savepoint') &&
        !has('release') &&
        'the argument of the callback of begin()',
      run: (text, values) => it['unsafe'](text, values),
    };
  // Drizzle's session and Sequelize's transaction have the driver's own connection.
  if (has('execute') && it['session']?.client) {
    const driver = driverOf(it['session'].client);
    return { ...driver, advice: driver.advice && inCallback };
  }
  if (has('afterCommit') && it['connection']) {
    if (it['finished']) throw invalidArgument('the transaction has ended');
    return driverOf(it['connection']);
  }
  if (!has('query'))
    throw invalidArgument(
      'pass a connection with query(text, values), or a transaction of a supported ORM',
    );
  if (has('getQueryInterface'))
    return {
      advice: inCallback,
      run: (text, bind) => it['query'](text, { type: 'SELECT', ...(bind.length > 0 && { bind }) }),
    };
  const advice = it['idleCount'] !== undefined ? 'pool.connect()' : isPoolOfOrm(it) && inCallback;
  return { advice, run: (text, values) => it['query'](text, values) };
}

/** A plan names the columns of its result, so each row comes as one JSON text. */
async function runAsPlan(prisma: Shape, text: string, values: string[]): Promise<unknown[]> {
  const statementOf = (sql: string): Shape => {
    const at = values.length === 0 ? -1 : sql.lastIndexOf('$1');
    const parts = at < 0 ? [sql] : [sql.slice(0, at), sql.slice(at + 2)];
    return prisma['raw'].sql(Object.assign(parts, { raw: parts }), ...values) as Shape;
  };
  if (/^(INSERT|DO)\b/.test(text)) {
    await prisma['execute'](statementOf(text)['affectedCount']().build());
    return [];
  }
  const select = statementOf(`SELECT to_json(result)::text AS row FROM (${text}) result`);
  const rows = await prisma['query'](select['returnsRow']({ row: 'pg/text@1' }).build());
  return (rows as { row: string }[]).map(({ row }) => JSON.parse(row) as unknown);
}

/** The database object of pg-promise, TypeORM's `DataSource`, or a manager or repository that has no query runner. */
function isPoolOfOrm(it: Shape): boolean {
  if ('$pool' in it || 'createQueryRunner' in it) return true;
  const manager = Object(it['manager'] ?? it) as Shape;
  return 'getRepository' in manager && manager['queryRunner'] === undefined;
}
