// The command with which a worker calls children.

import { encodeUtf8 } from '@queen-ts/base';
import type { HistoryWrite, JobsCommand } from '@queen-ts/protocol';

const CALL = {
  kind: 'call',
  json: encodeUtf8('{"kind":"call","name":"c"}'),
  delayMs: undefined,
} as const;

/** Calls the jobs of a submit, and suspends their parent. */
export function callCommand(
  children: JobsCommand,
  holder: Pick<HistoryWrite, 'id' | 'leaseId' | 'from'>,
): JobsCommand {
  const entries = children.items.map(() => CALL);
  return { ...children, calls: { ...holder, entries, dueMs: undefined, suspends: true } };
}
