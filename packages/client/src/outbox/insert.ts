// Adds any number of rows with one INSERT that has one parameter, which every driver can bind.

import { invalidArgument, messageOf } from '../errors.ts';
import type { MessageHeaders } from '../input/headers.ts';
import type { Query } from './drivers.ts';
import { isEncodingError, toAscii } from './sql.ts';
import { locate } from './table.ts';
import type { Table } from './table.ts';

/** PostgreSQL's text cannot hold NUL, and the driver would replace an unpaired surrogate in silence. */
const UNSTORABLE = /[\0\p{Surrogate}]/u;

/** The only character that PostgreSQL stores as another: EUC_JP gives it back as U+FFE4. */
const BROKEN_BAR = '\u00a6';

/** In characters. It keeps the parameter below the limits of V8 and PostgreSQL. */
const STATEMENT_LENGTH_MAX = 400 << 20;

/**
 * Stands for the backslash of each escape of a payload's character beyond ASCII. A database in UTF-8 gets one backslash,
 * and so stores the character. Any other gets two, and stores the escape, because its encoding may lack the character.
 */
const ESCAPE = '\u0001';
const UNESCAPED = `replace($1::text, chr(1), repeat(chr(92), CASE getdatabaseencoding() WHEN 'UTF8' THEN 1 ELSE 2 END))`;

/** A row to add. `payload` is JSON. */
export interface NewRow {
  readonly queue: string;
  readonly partition: string;
  readonly transactionId: string;
  readonly payload: string;
  readonly headers: MessageHeaders | undefined;
  readonly job: object | undefined;
}

/** The rows get ids in their order. Rejects with `invalid_argument` or the database's error. */
export async function insertRows(
  query: Query,
  table: Table,
  rows: readonly NewRow[],
): Promise<void> {
  let length = 0;
  const encoded = rows.map((row) => {
    const text = encode(row);
    if ((length += text.length) > STATEMENT_LENGTH_MAX)
      throw invalidArgument('the rows are too large for one statement: pass fewer in each call');
    return text;
  });
  if (encoded.length === 0) return;
  const list = `[${encoded.join()}]`;
  if (
    list.includes(BROKEN_BAR) &&
    (await query(`SELECT 1 WHERE getdatabaseencoding() = 'EUC_JP'`)).length > 0
  )
    throw notInEncoding('EUC_JP has no U+00A6');
  const target = await locate(table, query);
  try {
    // A function's rows are scanned in their order.
    await query(
      `INSERT INTO ${target.rows} (queue, partition, transaction_id, payload, headers, job)
       SELECT queue, partition, "transactionId", payload::json, headers, job FROM json_to_recordset(${list.includes(ESCAPE) ? UNESCAPED : '$1::text'}::json)
         AS r (queue text, partition text, "transactionId" text, payload text, headers jsonb, job jsonb)`,
      list,
    );
  } catch (error) {
    throw isEncodingError(error) ? notInEncoding(messageOf(error), error) : error;
  }
}

function encode({ payload, ...fields }: NewRow): string {
  const head = JSON.stringify(fields, (_, value: unknown) => {
    if (typeof value !== 'string' || !UNSTORABLE.test(value)) return value;
    throw invalidArgument(
      'PostgreSQL cannot store NUL or an unpaired surrogate in a name, id or header',
    );
  });
  const text = payload.replaceAll(/\p{Surrogate}/gu, (it) => toAscii(it));
  return `${head.slice(0, -1)},"payload":${toAscii(JSON.stringify(text), ESCAPE)}}`;
}

function notInEncoding(reason: string, cause?: unknown): Error {
  const text = `the database's encoding lacks a character of a name, id or header: choose another, or use a database in UTF8`;
  return invalidArgument(`${text} (${reason})`, cause);
}
