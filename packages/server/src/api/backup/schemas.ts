// Responses of the routes for the holds on the log.

import { z } from 'zod';
import { Count } from '../fields.ts';

const LogHold = z.object({
  name: z.string(),
  afterIndex: Count.describe('The entries after this one are kept.'),
  renewedAt: z
    .string()
    .describe('When it last moved or was renewed. On an idle cluster it does neither.'),
  lost: z.boolean().describe('Whether this member had to give up entries of the hold.'),
});

export const LogHoldList = z
  .object({ nodeId: Count, commitIndex: Count, holds: z.array(LogHold) })
  .describe('The holds on the log, as one member sees them.');

export const RemovedLogHold = z
  .object({ name: z.string(), removed: z.boolean() })
  .describe('Whether the log had a hold of this name.');
