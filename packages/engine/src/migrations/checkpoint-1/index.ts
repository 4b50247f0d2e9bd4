// Reads the checkpoint records of cluster version 1.

export { PartitionReader } from './partition-records.ts';
