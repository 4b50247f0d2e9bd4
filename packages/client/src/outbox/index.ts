// The entry `queen-ts/outbox`: publishing from a PostgreSQL transaction.

export { Outbox } from './outbox.ts';
export type { OutboxOptions, OutboxSendOptions, OutboxSubmitOptions } from './outbox.ts';
export type { Relay, RelayOptions } from './relay.ts';
export type { OutboxStatus, RefusedRow } from './status.ts';
export type { Database } from './table.ts';
