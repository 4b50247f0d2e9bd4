// Values in SQL text. A query of several statements cannot have parameters.

/** The database's encoding lacks a character, or a stored text has no form in UTF-8. */
const ENCODING_ERROR = /\b(?:22P05|22021)\b/;

/** A string constant. */
export function literal(text: string): string {
  return `E'${text.replaceAll('\0', ' ').replaceAll(/['\\]/g, '$&$&')}'`;
}

/**
 * Statements that give the rest of their transaction this long, in place of limits that are meant for the application.
 * `statement_timeout` does not end a server that waits to write to a frozen client, and `tcp_user_timeout` needs Linux.
 */
export function timeLimit(ms: number): string {
  return `SET LOCAL statement_timeout = ${ms}; ${noTransactionTimeout(true)};
    SELECT set_config('tcp_user_timeout', '${ms}', true) WHERE version() LIKE '%linux%';`;
}

/** A statement that lifts the limit that PostgreSQL has from 17, for the transaction or the session. */
export function noTransactionTimeout(isLocal: boolean): string {
  return `SELECT set_config('transaction_timeout', '0', ${isLocal}) WHERE current_setting('transaction_timeout', true) <> '0'`;
}

/** An array of row ids. */
export function idArray(ids: readonly string[]): string {
  return `${literal(`{${ids.join()}}`)}::bigint[]`;
}

/** SQL for the stored bytes of a text, which can be read in every encoding. */
export function bytesOf(expression: string, format: 'hex' | 'escape' = 'hex'): string {
  return `encode(convert_to(${expression}, getdatabaseencoding()), '${format}')`;
}

/** SQL for the text that {@link bytesOf} gave in hexadecimal. */
export function textOf(hex: string): string {
  return `convert_from(decode(${literal(hex)}, 'hex'), getdatabaseencoding()) COLLATE "default"`;
}

/** Replaces each UTF-16 unit beyond ASCII, which every encoding includes, with `escape`, "u" and its code. */
export function toAscii(text: string, escape = '\\'): string {
  return text.replaceAll(
    /[\u0080-\uffff]/g,
    (it) => `${escape}u${it.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Drizzle has the driver's error as the cause of its own, and Prisma has the code in its metadata. */
export function isEncodingError(error: unknown): boolean {
  const { code, cause, meta } = Object(error) as Record<string, { code?: string } | undefined>;
  return ENCODING_ERROR.test(JSON.stringify([code, cause?.code, meta]));
}
