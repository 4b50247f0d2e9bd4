// `POST /ack/leases` (wire contract §3.5).

import { LEASE_ACK_LIMITS } from '@queen-ts/protocol';
import { z } from 'zod';
import { Count, Offset, PartitionId, Uuid } from '../fields.ts';
import { PopAnswer } from '../pop/schemas.ts';

const SentPartitionId = z
  .string()
  .describe('The id returned by the pop, or the partition’s decimal number.');

export const LeaseException = z.object({
  partitionId: SentPartitionId,
  status: z
    .enum(['failed', 'retry', 'dlq', 'pending', 'release'])
    .describe(
      '`pending`: this message and those behind it are not acked. `release`: the partition is ' +
        'given back, and its delivery is not counted. The others are those of an ack.',
    ),
  offset: Offset.nullish().describe(
    'The message. Optional with `pending`, and not allowed with `release`.',
  ),
  error: z.string().nullish().describe('As in an ack.'),
  delayMs: z.int().nullish().describe('As in an ack.'),
});

export const LeaseAck = z.object({
  leaseId: Uuid,
  only: z
    .array(SentPartitionId)
    .max(LEASE_ACK_LIMITS.entries)
    .nullish()
    .describe('The partitions to complete. Default: all of the lease that have no exception.'),
  except: z.array(LeaseException).max(LEASE_ACK_LIMITS.entries).nullish(),
});

/** The leases to settle. */
export const LeaseAcksBody = z.object({ leases: z.array(LeaseAck).max(LEASE_ACK_LIMITS.leases) });

export const LeaseAckResult = z.object({
  leaseId: Uuid,
  completed: Count.describe(
    'Partitions without an exception that this request completed. Those that the lease no longer holds are not counted.',
  ),
  rejected: z
    .array(z.object({ partitionId: PartitionId, error: z.string() }))
    .describe('Partitions whose exceptions did not take effect.'),
});

/** The results, and what became of the pop if there was one. */
export const LeaseAcksResponse = z.object({
  leases: z.array(LeaseAckResult),
  pop: PopAnswer.optional().describe('Absent when the pop delivered nothing.'),
  popReason: z.string().optional().describe('Why the pop was empty, as in `Queen-Pop-Reason`.'),
  popError: z
    .object({ code: z.string(), error: z.string() })
    .optional()
    .describe('Why the pop failed. The leases are settled all the same.'),
});
