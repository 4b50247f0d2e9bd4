// The bars of docs/performance/targets.md. Whoever measures a figure takes its bar from here.

import type { Bar } from '../figure.ts';

const atLeast = (value: number): Bar => ({ kind: 'atLeast', value });
const atMost = (value: number): Bar => ({ kind: 'atMost', value });

/** P1: durable pushes of one message ÷ requests that do nothing. */
export const PUSH_SINGLE_BAR = atLeast(0.55);
/** P2: durable pushes of a hundred messages ÷ requests that do nothing. */
export const PUSH_BATCH_BAR = atLeast(0.5);
/** P3: messages pushed, popped and acked ÷ the same work done by Redis Streams. */
export const PEER_BAR = atLeast(0.8);
/** P3: the rate of the last minute of ten ÷ that of the first. */
export const ENDURANCE_BAR = atLeast(0.9);
/** P4: bytes written to disk for a byte of payload. */
export const WRITE_AMPLIFICATION_BAR = atMost(2.6);
/** P5: resident bytes for a partition with a cursor. */
export const PARTITION_BYTES_BAR = atMost(320);
/** P6: the rate at 1 M partitions ÷ that at 1,000. */
export const MANY_PARTITIONS_BAR = atLeast(0.8);
/** P7: growth of resident memory over 10 M retained messages, in megabytes. */
export const RETAINED_BAR = atMost(50);
/** P8: 99.9 % of the core thread's stalls, in milliseconds. */
export const STALL_BAR = atMost(20);
/** P9: start with 1 M partitions, in seconds. */
export const START_BAR = atMost(5);
/** P10: CPU seconds of all three members for a million messages. */
export const EFFICIENCY_BAR = atMost(25);
/** P11: longest gap without a successful push when the leader is killed, in seconds. */
export const FAILOVER_BAR = atMost(3);
/** P12: CPU of an idle node with 10,000 parked pops, in percent of a core. */
export const PARKED_CPU_BAR = atMost(3);
/** P12: resident bytes for each of them, in KiB. */
export const PARKED_KIB_BAR = atMost(12);
/** P13: from a push to the parked pop's answer ÷ the push alone, medians. */
export const WAKE_BAR = atMost(2);
