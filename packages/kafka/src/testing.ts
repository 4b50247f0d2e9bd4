// The codecs, for tests that act as a Kafka client.

export { NOW, batchOf, recordsOf, setProducer } from './testing/batches.ts';
export type { TestRecord, FetchedRecord, BatchOptions } from './testing/batches.ts';
export { readResponse, requestFrame } from './testing/client-frames.ts';
export { BatchError, decodeBatch, messagesOf } from './testing/decoded.ts';
export { CREATE_ACLS, DELETE_ACLS, DESCRIBE_ACLS } from './wire/apis/acls.ts';
export { DESCRIBE_CLUSTER, FIND_COORDINATOR, METADATA } from './wire/apis/cluster.ts';
export { ALTER_CONFIGS, DESCRIBE_CONFIGS, INCREMENTAL_ALTER_CONFIGS } from './wire/apis/configs.ts';
export { API_VERSIONS, SASL_AUTHENTICATE, SASL_HANDSHAKE } from './wire/apis/connection.ts';
export {
  CONSUMER_GROUP_DESCRIBE,
  CONSUMER_GROUP_HEARTBEAT,
  DELETE_GROUPS,
  DESCRIBE_GROUPS,
  HEARTBEAT,
  JOIN_GROUP,
  LEAVE_GROUP,
  LIST_GROUPS,
  SYNC_GROUP,
} from './wire/apis/membership.ts';
export { OFFSET_COMMIT, OFFSET_DELETE, OFFSET_FETCH } from './wire/apis/offsets.ts';
export {
  FETCH,
  INIT_PRODUCER_ID,
  LIST_OFFSETS,
  OFFSET_FOR_LEADER_EPOCH,
  PRODUCE,
} from './wire/apis/records.ts';
export {
  CREATE_PARTITIONS,
  CREATE_TOPICS,
  DELETE_RECORDS,
  DELETE_TOPICS,
} from './wire/apis/topics.ts';
export {
  ADD_OFFSETS_TO_TXN,
  ADD_PARTITIONS_TO_TXN,
  END_TXN,
  TXN_OFFSET_COMMIT,
} from './wire/apis/transactions.ts';
export { Decoder } from './wire/decode.ts';
export { encode } from './wire/encode.ts';
export { ERROR } from './wire/error-codes.ts';
export { APIS, FIXED, REQUEST_HEADER, versionOf } from './wire/frames.ts';
export { INT32 } from './wire/schema.ts';
export type { Api, Encodable } from './wire/schema.ts';
export { ASSIGNMENT, SUBSCRIPTION } from './groups/consumer-protocol.ts';
export { RE2JS } from 're2js';
