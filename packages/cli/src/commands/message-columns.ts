// Table columns that the commands which print messages share.

import { stringifyJson } from '../conventions/json.ts';
import type { Column } from '../conventions/output.ts';

/** What every kind of message has. */
export interface ShownMessage {
  readonly partition: string;
  readonly offset: number;
  readonly transactionId: string;
  readonly data: unknown;
  readonly lost?: true | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** Where a message is. */
export const PLACE_COLUMNS: readonly Column<ShownMessage>[] = [
  { header: 'PARTITION', value: (message) => message.partition },
  { header: 'OFFSET', value: (message) => message.offset },
];

/** What a message holds. */
export const CONTENT_COLUMNS: readonly Column<ShownMessage>[] = [
  { header: 'HEADERS', value: (message) => message.headers, isElastic: true },
  {
    header: 'DATA',
    value: (message) => (message.lost ? '(lost)' : stringifyJson(message.data)),
    isElastic: true,
  },
];

/** A message that was read by its offset. */
export const STORED_COLUMNS: readonly Column<ShownMessage & { readonly createdAt: string }>[] = [
  { header: 'TIME', value: (message) => shortTime(message.createdAt) },
  ...PLACE_COLUMNS,
  ...CONTENT_COLUMNS,
];

/** A timestamp of the broker, to the second. */
export function shortTime(time: string | null | undefined): string | undefined {
  return time?.replace(/\.\d+Z$/, 'Z');
}
