// The reads that several pages share. Every query is refreshed while its tab is visible.

import type { ClusterMembers, QueueRates } from '@queen-ts/client';
import type { GroupRow, QueueList } from '@queen-ts/client/internal';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { UseQueryResult } from '@tanstack/react-query';
import { useAccess } from '../app/access.ts';
import type { Params } from '../app/location.ts';
import { queen } from './client.ts';

/** Groups of one queue that a page lists. */
const GROUPS_MAX = 200;

/** A page of queues. The previous page stays until the next has arrived. */
export function useQueues(params: Params): UseQueryResult<QueueList> {
  return useQuery({
    queryKey: ['queues', params],
    queryFn: () => queen.admin.listQueues({ ...params, totals: true }),
    placeholderData: keepPreviousData,
  });
}

/** The groups of a queue, or the one that `group` names. */
export function useGroups(queue: string, group?: string): UseQueryResult<GroupRow[]> {
  const params = { queue, group, limit: GROUPS_MAX, totals: true } as const;
  return useQuery({
    queryKey: ['groups', params],
    queryFn: () => queen.admin.listConsumerGroups(params),
  });
}

/** The rates of the last minute, busiest queue first. Idle queues are absent. */
export function useRates(): UseQueryResult<QueueRates> {
  return useQuery({ queryKey: ['rates'], queryFn: () => queen.admin.getQueueRates() });
}

/** The members of the cluster. It stays without data if the token may not see them. */
export function useMembers(): UseQueryResult<ClusterMembers> {
  return useQuery({
    queryKey: ['members'],
    queryFn: () => queen.admin.getMembers(),
    enabled: useAccess().can('readCluster'),
  });
}
