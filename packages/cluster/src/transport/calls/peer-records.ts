// The records that every member knows by number: those of forwarded pushes, pops and acks.
// Defining them again in each message would cost more than the values of a small request (ADR 0025).

const FIELDS = [
  'command requestId',
  'command wait requestId',
  'words isClientKey',
  'index value',
  'kind itemCount queues body text itemColumns txnHashes groupColumns order idBase producerSub',
  'kind statuses offsets messageIds errors',
  'kind scope group leaseId batch partitions autoAck leaseSeconds subscription conflation',
  'kind queue',
  'mode',
  'kind leaseId autoAck group claims messageCount emptyReason isCut conflation conflationConflict',
  'queue partition partitionNumber deliveryAttempt spans',
  'entryIndex blockStart blockSize baseOffset first count',
  'kind group itemCount partitions leaseKinds leaseIds txnHashes txnUuids statuses errors',
  'kind errors leaseReleased deadLettered noops statuses',
  'kind itemCount queues body text itemColumns txnHashes groupColumns order idBase producerSub prebuilt',
  'start end flags frameBytes maxTimestamp usesAppendTime',
  'kind statuses offsets messageIds errors baseOffsets',
  'kind leases acceptsLate',
  'leaseId only except',
  'kind leases queues next',
  'completed rejected',
  'queue acked failed',
];

/**
 * The field names of each record, in order; the first has id 0x40. The list is part of the protocol and never
 * changes. An object with other fields is still sent, with a definition of its own.
 */
export const PREDEFINED_RECORDS: readonly (readonly string[])[] = FIELDS.map((it) => it.split(' '));
