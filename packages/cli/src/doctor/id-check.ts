// The check of `doctor` that says what remembered transaction ids will take at the present rates.

import { QueenError } from '@queen-ts/client';
import type { Queen } from '@queen-ts/client';
import { listQueues } from '../commands/lookups.ts';
import { formatBytes, formatDuration } from '../conventions/text.ts';
import { warnOf } from './finding.ts';
import type { Finding } from './finding.ts';

/** What a spilled id takes (docs/performance.md). */
const DISK_BYTES = 36;
const MEMORY_BYTES = 3;

/** The least time for which ids are kept. */
const SECONDS_MIN = 900;

/** A queue whose ids take less disk space is not reported. */
const REPORTED_BYTES_MIN = 1024 ** 3;

/** It only advises, because the broker does not count which pushes have ids. */
export async function checkIds(queen: Queen): Promise<Finding> {
  const rates = await queen.admin.getQueueRates().catch((error: unknown) => {
    if (error instanceof QueenError && error.status === 403) return undefined;
    throw error;
  });
  if (rates === undefined) return { status: 'skip', detail: 'the rates of the queues are unknown' };
  const perSecond = new Map(rates.queues.map((it) => [it.queue, it.pushPerSecond ?? 0]));
  const problems = (await listQueues(queen)).flatMap(({ name, options }) => {
    const { dedupWindowSeconds, idRetentionSeconds, completedRetentionSeconds } = options;
    const seconds = Math.max(
      dedupWindowSeconds,
      idRetentionSeconds ?? completedRetentionSeconds,
      SECONDS_MIN,
    );
    const count = dedupWindowSeconds === 0 ? 0 : (perSecond.get(name) ?? 0) * seconds;
    if (count * DISK_BYTES < REPORTED_BYTES_MIN) return [];
    const cost = `${formatBytes(count * MEMORY_BYTES)} of memory and ${formatBytes(count * DISK_BYTES)} of disk`;
    return `${name} keeps transaction ids for ${formatDuration(seconds)}, which at its present rate takes up to ${cost}`;
  });
  const fix =
    'Shorten that time: `queen-ts queue configure QUEUE idRetentionSeconds=3600 dedupWindowSeconds=3600`.';
  const finding = warnOf(problems, "no queue's transaction ids will take 1 GiB", fix);
  return problems.length === 0 ? finding : { ...finding, status: 'info' };
}
