// The number of worker threads on the client port.

import { readBoolean, readInteger } from './environment.ts';
import type { Environment } from './environment.ts';
import { thisMachine } from './machine.ts';

const WORKERS_MAX = 64;

/** More would wait for the core thread. */
const DEFAULT_WORKERS_MAX = 8;

/** For the core thread, and for the storage and garbage collection threads. */
const RESERVED_CORES = 2;

/** What the default allows for each thread: its heap, and a body of the largest size with its copies. */
const THREAD_MEMORY_BYTES = 512 * 1024 * 1024;

/** With the Kafka port, each worker brings a Kafka thread: its heap, its tasks and their garbage. */
const KAFKA_THREAD_MEMORY_BYTES = 192 * 1024 * 1024;

/** Reads `QUEEN_HTTP_WORKERS`. Throws ConfigError. */
export function readHttpWorkers(environment: Environment, machine = thisMachine()): number {
  const byCores = machine.cores - RESERVED_CORES;
  const hasKafka = readBoolean(environment, 'QUEEN_KAFKA_EMBEDDED', false);
  const workerBytes = THREAD_MEMORY_BYTES + (hasKafka ? KAFKA_THREAD_MEMORY_BYTES : 0);
  const byMemory = Math.floor((machine.memoryBytes - THREAD_MEMORY_BYTES) / workerBytes);
  const fallback = Math.max(0, Math.min(byCores, byMemory, DEFAULT_WORKERS_MAX));
  return readInteger(environment, 'QUEEN_HTTP_WORKERS', { min: 0, max: WORKERS_MAX, fallback });
}
