// The entry `queen-ts/outbox`: publishing from a PostgreSQL transaction.

export type { AnyDatabase, Database } from './drivers.ts';
export { Outbox } from './outbox.ts';
export type { OutboxOptions, OutboxRow, OutboxSendOptions, OutboxSubmitOptions } from './outbox.ts';
export type { Relay, RelayOptions } from './relay.ts';
export type { OutboxStatus, RefusedRow } from './status.ts';
