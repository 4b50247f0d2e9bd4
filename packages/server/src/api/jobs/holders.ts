// Opens the lease ids and receipts under which workers hold jobs.

import { parseUuid } from '@queen-ts/base';
import type { JobHolder } from '@queen-ts/protocol';
import { deadlineIn } from '../../edge.ts';
import type { Edge } from '../../edge.ts';

/** A text that is neither a lease id nor a genuine receipt holds nothing. */
export async function openHolders(edge: Edge, texts: readonly string[]): Promise<JobHolder[]> {
  const leaseIds = texts.map((it) => parseUuid(it));
  const receipts = texts.filter((_, i) => leaseIds[i] === undefined);
  const deadlineUs = deadlineIn(edge, edge.config.statementTimeoutMs);
  const opened = receipts.length === 0 ? [] : await edge.receipts.open(receipts, deadlineUs);
  let next = 0;
  return leaseIds.map((leaseId) => {
    if (leaseId !== undefined) return { leaseId };
    const receipt = opened[next++]!;
    return 'fields' in receipt ? { receipt: Float64Array.from(receipt.fields) } : {};
  });
}
