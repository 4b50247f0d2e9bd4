// Watches the health of the node that serves the console, and says when the pages are out of date.

import { QueenError } from '@queen-ts/client';
import type { ResponseOf } from '@queen-ts/client';
import { useQuery } from '@tanstack/react-query';
import type { UseQueryResult } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { queen } from '../broker/client.ts';
import { formatTime } from '../text/format.ts';
import { Notice } from '../ui/states.tsx';

type Health = ResponseOf<'GET /health'>;

const CHECK_MS = 2000;

const REASONS: Readonly<Record<string, string>> = {
  starting: 'It is starting.',
  stopped: 'It is shutting down.',
  identity_refused: 'The other members refuse its identity.',
  no_leader: 'The cluster has no leader.',
  leader_unreachable: 'It cannot reach the leader.',
  cannot_commit: 'Its leader has no majority that can store a write.',
  quorum_lost: 'It cannot reach a majority of the cluster.',
  apply_lag: 'It is catching up with the log.',
};

interface NodeHealth extends Partial<Health> {
  /** False if the node did not respond. */
  readonly isConnected: boolean;
}

let lastSeenMs = Date.now();

/** The node's health. A failure is a result too. */
export function useHealth(): UseQueryResult<NodeHealth> {
  return useQuery({ queryKey: ['health'], queryFn: checkHealth, refetchInterval: CHECK_MS });
}

/** A banner while the node is unreachable or not ready. */
export function ConnectionBanner(): ReactNode {
  const health = useHealth().data;
  if (health === undefined || (health.isConnected && health.reason === undefined)) return null;
  return (
    <div className="connection">
      {health.reason === undefined ? (
        <Notice tone="bad" role="alert" title="Connection lost">
          The node last responded at {formatTime(lastSeenMs).slice(11)}, and this page is as of
          then. Reconnecting…
        </Notice>
      ) : (
        <Notice tone="warning" role="alert" title="This node is not ready">
          {REASONS[health.reason] ?? health.reason} This page may be out of date.
        </Notice>
      )}
    </div>
  );
}

async function checkHealth(): Promise<NodeHealth> {
  const body = await queen.admin
    .health()
    .catch((error: unknown) =>
      error instanceof QueenError ? (error.body as Partial<Health> | undefined) : undefined,
    );
  // The error page of a proxy has no version.
  if (body?.version === undefined) return { isConnected: false };
  lastSeenMs = Date.now();
  return { ...body, isConnected: true };
}
