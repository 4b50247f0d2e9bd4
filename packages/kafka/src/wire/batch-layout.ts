// The header of a record batch, which Produce reads and Fetch writes.

/** Positions of the header's fields. */
export const AT = {
  BASE_OFFSET: 0,
  SIZE: 8,
  LEADER_EPOCH: 12,
  MAGIC: 16,
  CRC: 17,
  ATTRIBUTES: 21,
  LAST_OFFSET_DELTA: 23,
  BASE_TIMESTAMP: 27,
  MAX_TIMESTAMP: 35,
  PRODUCER_ID: 43,
  PRODUCER_EPOCH: 51,
  BASE_SEQUENCE: 53,
  COUNT: 57,
  RECORDS: 61,
} as const;

/** The format of Kafka 0.11 and later. */
export const MAGIC = 2;

/** The bits of the attributes. */
export const ATTRIBUTE = {
  CODEC: 0x07,
  APPEND_TIME: 0x08,
  TRANSACTIONAL: 0x10,
  CONTROL: 0x20,
} as const;
