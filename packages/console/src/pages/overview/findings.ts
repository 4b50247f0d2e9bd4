// Decides what needs an operator's attention.

import type {
  ClusterMembers,
  ConsumerList,
  FlowControl,
  FlowControlList,
  KafkaGroupRow,
  QueueRates,
  StateBudget,
  WaitReason,
} from '@queen-ts/client';
import {
  budgetHoldersText,
  hasRetention,
  HEALTH_THRESHOLDS,
  isDiskFilling,
} from '@queen-ts/client/internal';
import type { QueueRow } from '@queen-ts/client/internal';
import { links } from '../../app/links.ts';
import { groupLabel } from '../../broker/group-names.ts';
import { formatBytes, formatCount, formatDuration, formatTime, plural } from '../../text/format.ts';
import { clusterFindings } from '../cluster/cluster-findings.ts';
import type { Finding } from '../finding-list.tsx';
import type { OldestWait } from './oldest-wait.ts';

/** A younger backlog is an ordinary burst. */
const LAG_SECONDS_MIN = 10;
const FINDINGS_PER_KIND_MAX = 5;
const EXAMINED_GROUPS_MAX = 20;
/** The limits are those of the group or of its pool. */
const LIMIT_TITLES: Partial<Record<WaitReason, string>> = {
  rate_limit: 'At its rate limit',
  inflight_limit: 'At its concurrency limit',
};

type GroupBacklog = ConsumerList['groups'][number] & { group: string };

/** What the findings are drawn from. A part that is not known gives none. */
export interface Evidence {
  readonly members: ClusterMembers | undefined;
  readonly rates: QueueRates | undefined;
  /** The largest lag first. */
  readonly consumers: ConsumerList | undefined;
  readonly mostDeadLetters: readonly QueueRow[];
  readonly largest: readonly QueueRow[];
  readonly flowControls?: readonly FlowControl[];
  readonly pausedPartitions?: FlowControlList['partitions'];
  /** For the groups that {@link laggingGroups} returns. */
  readonly oldestWaits?: readonly OldestWait[];
  readonly kafkaGroups?: readonly KafkaGroupRow[];
  readonly stateBudget?: StateBudget | undefined;
  /** The tenant whose queues the console shows. */
  readonly tenant?: string;
}

/** The findings: those about the cluster, then the worst few of each kind about queues. */
export function findingsOf(evidence: Evidence): Finding[] {
  const kinds = [
    stateBudgetFilling,
    keptForever,
    pausedByFailure,
    blocked,
    paused,
    withoutConsumer,
    withoutKafkaConsumer,
    farBehind,
    growingLag,
    deadLetters,
  ];
  return [
    ...(evidence.members === undefined ? [] : clusterFindings(evidence.members)),
    ...kinds.flatMap((kind) => worstOf(kind(evidence))),
  ];
}

/** The last finding stands for those that are left out. Their number is a minimum, because the evidence is one page. */
function worstOf(findings: Finding[]): Finding[] {
  const rest = findings.slice(FINDINGS_PER_KIND_MAX);
  if (rest.length <= 1) return findings;
  const subject = `at least ${formatCount(rest.length)} more`;
  const detail = rest.slice(0, FINDINGS_PER_KIND_MAX).map((it) => it.subject);
  if (rest.length > FINDINGS_PER_KIND_MAX) detail.push('…');
  const summary = { ...rest[0]!, subject, href: links.queues(), detail: detail.join(', ') };
  return [...findings.slice(0, FINDINGS_PER_KIND_MAX), summary];
}

function stateBudgetFilling({ stateBudget, tenant }: Evidence): Finding[] {
  if (stateBudget === undefined || stateBudget.usedRatio <= HEALTH_THRESHOLDS.stateUsedRatio)
    return [];
  const { usedBytes, maxBytes, usedRatio, holders } = stateBudget;
  const isFull = usedRatio >= HEALTH_THRESHOLDS.stateFullRatio;
  const [largest] = holders;
  const pageOf = {
    jobs: (queue: string) => links.jobs({ queue }),
    timers: links.timers,
    kv: links.kvNamespace,
    pools: links.pool,
  };
  return [
    {
      tone: isFull ? 'bad' : 'warning',
      title: isFull ? 'The state budget is full' : 'The state budget is filling',
      subject: `${formatBytes(usedBytes)} of ${formatBytes(maxBytes)}`,
      href:
        largest && largest.tenant === tenant
          ? pageOf[largest.kind](largest.name)
          : links.overview(),
      detail: `${budgetHoldersText(stateBudget, formatBytes)} Free some of it, or raise QUEEN_STATE_MAX_BYTES.`,
    },
  ];
}

function keptForever({ members, largest }: Evidence): Finding[] {
  if (members?.members.some(({ disk }) => isDiskFilling(disk)) !== true) return [];
  const [queue] = largest.filter((it) => it.retainedBytes > 0 && !hasRetention(it.options));
  if (queue === undefined) return [];
  return [
    {
      tone: 'warning',
      title: 'Retention is off',
      subject: queue.name,
      href: links.queue(queue.name, { tab: 'options' }),
      detail: `A disk is filling, and this is the largest queue that keeps its messages forever: ${formatBytes(queue.retainedBytes)}.`,
    },
  ];
}

function pausedByFailure({ pausedPartitions = [] }: Evidence): Finding[] {
  return pausedPartitions
    .filter(({ pause }) => pause.by === 'pauseOnFailure')
    .map(({ queue, group, partition, pause }) => ({
      tone: 'warning',
      title: 'Paused by a failure',
      subject: `${partition} of ${queue}`,
      href: links.partition(queue, partition, { group }),
      detail: `For ${groupLabel(group)}, since ${formatTime(pause.at)}: ${pause.reason}. Retry or skip it.`,
    }));
}

/** A timed pause ends by itself, so it needs nobody. */
function paused({ flowControls = [] }: Evidence): Finding[] {
  return flowControls.flatMap(({ queue, group, pause }) =>
    pause?.until !== null
      ? []
      : {
          tone: 'warning',
          title: 'Paused',
          subject: group === null ? queue : `${groupLabel(group)} on ${queue}`,
          href: group === null ? links.queue(queue) : links.group(group, queue),
          detail: `Since ${formatTime(pause.at)}. Nothing is delivered until it is resumed.`,
        },
  );
}

function withoutConsumer({ consumers }: Evidence): Finding[] {
  return (consumers?.groups ?? [])
    .filter((it) => it.noConsumer || (it.group === null && it.lagSeconds >= LAG_SECONDS_MIN))
    .map(({ queue, group, pending, lagSeconds }) => ({
      tone: 'warning',
      title: 'No consumer',
      subject: group === null ? queue : `${groupLabel(group)} on ${queue}`,
      href: group === null ? links.queue(queue) : links.group(group, queue),
      detail: describeBacklog(pending, lagSeconds),
    }));
}

/** A group that never had members belongs to consumers that assign their own partitions, and may be in use. */
function withoutKafkaConsumer({ kafkaGroups = [] }: Evidence): Finding[] {
  return kafkaGroups
    .filter(({ state, generation, lag }) => state === 'Empty' && generation > 0 && lag > 0)
    .sort((a, b) => b.lag - a.lag)
    .map(({ group, lag }) => ({
      tone: 'warning',
      title: 'No consumer',
      subject: `Kafka group ${group}`,
      href: links.groups({ kafkaGroup: group }),
      detail: `${plural(lag, 'message')} pending.`,
    }));
}

/** The groups whose backlog is no ordinary burst, those with a consumer first. */
export function laggingGroups(consumers: ConsumerList | undefined): GroupBacklog[] {
  return (consumers?.groups ?? [])
    .filter((it): it is GroupBacklog => it.group !== null && it.lagSeconds >= LAG_SECONDS_MIN)
    .toSorted((a, b) => Number(a.noConsumer) - Number(b.noConsumer))
    .slice(0, EXAMINED_GROUPS_MAX);
}

function blocked({ oldestWaits = [] }: Evidence): Finding[] {
  return oldestWaits.flatMap(({ queue, group, blocked: it }) =>
    it === undefined || it.lagSeconds < LAG_SECONDS_MIN
      ? []
      : {
          tone: 'warning',
          title: 'Blocked by a failure',
          subject: `${it.partition} of ${queue}`,
          href: links.partition(queue, it.partition, { group }),
          detail: `For ${groupLabel(group)}, a message waits for its retry. ${describeBacklog(it.pending, it.lagSeconds)}`,
        },
  );
}

function isFarBehind(row: ConsumerList['groups'][number]): row is GroupBacklog {
  return (
    row.group !== null &&
    !row.noConsumer &&
    (row.lagWithoutParentsSeconds ?? row.lagSeconds) >= HEALTH_THRESHOLDS.consumerLagSeconds
  );
}

/** A stuck consumer is neither absent nor, while nothing is pushed, behind a growing backlog. */
function farBehind({ consumers, oldestWaits = [] }: Evidence): Finding[] {
  return (consumers?.groups ?? [])
    .filter((it) => isFarBehind(it))
    .map(({ queue, group, pending, lagSeconds, lagWithoutParentsSeconds }) => {
      const reason = oldestWaits.find((it) => it.queue === queue && it.group === group)?.reason;
      const limit = reason && LIMIT_TITLES[reason];
      return {
        tone: 'warning',
        title: limit ?? 'Far behind',
        subject: `${groupLabel(group)} on ${queue}`,
        href: links.group(group, queue),
        detail:
          describeBacklog(pending, lagWithoutParentsSeconds ?? lagSeconds) +
          (limit ? ' More workers would not help.' : ''),
      };
    });
}

function describeBacklog(pending: number, lagSeconds: number): string {
  return `${plural(pending, 'message')} pending, the oldest for ${formatDuration(lagSeconds)}.`;
}

/** A queue that only Kafka groups read has no row in the list of consumers, and its backlog waits for nobody. */
function isLeftToKafka(
  consumers: ConsumerList | undefined,
  queue: string,
  lagSeconds: number,
): boolean {
  if (consumers === undefined || consumers.groups.some((it) => it.queue === queue)) return false;
  const { groups, total } = consumers;
  // A row with this lag would be on the first page.
  return groups.length === total || groups.some((it) => it.lagSeconds < lagSeconds);
}

/** The largest lag of a queue's groups without the jobs that wait for their children. Undefined if it has none of those. */
function lagWithoutParents(consumers: ConsumerList | undefined, queue: string): number | undefined {
  const groups = consumers?.groups.filter((it) => it.queue === queue) ?? [];
  return groups.some((it) => it.lagWithoutParentsSeconds !== undefined)
    ? Math.max(...groups.map((it) => it.lagWithoutParentsSeconds ?? it.lagSeconds))
    : undefined;
}

function growingLag({ rates, consumers }: Evidence): Finding[] {
  return (rates?.queues ?? [])
    .map((row) => ({
      queue: row.queue,
      pending: row.pending ?? 0,
      pendingChange: row.pendingChange ?? 0,
      lagSeconds: lagWithoutParents(consumers, row.queue) ?? row.lagSeconds ?? 0,
    }))
    .filter(({ pendingChange, lagSeconds }) => pendingChange > 0 && lagSeconds >= LAG_SECONDS_MIN)
    .filter(({ queue, lagSeconds }) => !isLeftToKafka(consumers, queue, lagSeconds))
    .toSorted((a, b) => b.pendingChange - a.pendingChange)
    .map(({ queue, pending, pendingChange, lagSeconds }) => ({
      tone: 'warning',
      title: 'Lag is growing',
      subject: queue,
      href: links.queue(queue),
      detail: `${formatCount(pending)} pending, up by ${formatCount(pendingChange)} in the last minute. The oldest has waited ${formatDuration(lagSeconds)}.`,
    }));
}

function deadLetters({ mostDeadLetters }: Evidence): Finding[] {
  return mostDeadLetters
    .filter(({ messages }) => messages.deadLetter > 0)
    .map(({ name, messages }) => ({
      tone: 'bad',
      title: 'Dead letters',
      subject: name,
      href: links.deadLetters(name),
      detail: `${plural(messages.deadLetter, 'message')} to replay or purge.`,
    }));
}
