// The entry of @queen-ts/kafka, for the other workspace packages. Any release may change it.

export type { Host, Session } from './port/host.ts';
export { KafkaListener } from './port/listener.ts';
export type { KafkaSettings } from './port/settings.ts';
