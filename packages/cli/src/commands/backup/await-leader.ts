// A backup needs a leader. Its request may take minutes, because the broker writes a checkpoint first,
// so a missing leader is looked for beforehand and within `--timeout`.

import { QueenError } from '@queen-ts/client';
import type { Session } from '../../conventions/connection.ts';
import { CliError, EXIT } from '../../conventions/exit.ts';
import { pause } from '../../conventions/pause.ts';

const RETRY_MS = 250;
const TIMEOUT_MS = 30_000;

const NO_LEADER =
  'this node reaches no leader, and a backup needs one: name another member with --url. ' +
  'If a majority is lost, stop this node, copy its directory, and see `queen-ts recover`';

/** Returns once the node has a leader. With several URLs it returns at once: the request fails over. */
export async function awaitLeader(
  session: Session,
  { timeoutMs = TIMEOUT_MS, signal }: { timeoutMs: number | undefined; signal: AbortSignal },
): Promise<void> {
  if (session.target.urls.length > 1) return;
  const deadlineMs = performance.now() + (timeoutMs || Infinity);
  for (let isFirst = true; await isLeaderless(session); isFirst = false) {
    if (performance.now() >= deadlineMs) throw new CliError(NO_LEADER, EXIT.BROKER);
    if (isFirst) session.out.note('Waiting for a leader.');
    await pause(RETRY_MS, signal);
    if (signal.aborted) throw new CliError('interrupted', EXIT.INTERRUPTED);
  }
}

async function isLeaderless({ queen }: Session): Promise<boolean> {
  try {
    return (await queen.cluster.membership()).source !== 'leader';
  } catch (error) {
    // The request for the backup reports a refusal in its own terms.
    if (error instanceof QueenError && !error.retryable) return false;
    throw error;
  }
}
