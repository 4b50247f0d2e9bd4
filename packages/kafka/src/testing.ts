// The codecs, for tests that act as a Kafka client.

export * from './testing/batches.ts';
export * from './testing/client-frames.ts';
export * from './wire/apis/cluster.ts';
export * from './wire/apis/configs.ts';
export * from './wire/apis/connection.ts';
export * from './wire/apis/membership.ts';
export * from './wire/apis/offsets.ts';
export * from './wire/apis/records.ts';
export * from './wire/apis/topics.ts';
export { Decoder } from './wire/decode.ts';
export { encode } from './wire/encode.ts';
export { ERROR } from './wire/error-codes.ts';
export { APIS, FIXED, REQUEST_HEADER, versionOf } from './wire/frames.ts';
export { INT32 } from './wire/schema.ts';
export type { Api, Encodable } from './wire/schema.ts';
