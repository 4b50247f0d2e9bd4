// The checks of `doctor` that find queues which can only grow, and schedules which may fire at the wrong time.

import { QueenError, QUEUE_DEFAULTS } from '@queen-ts/client';
import type { ClusterMembers, Queen, ResponseOf, ScheduleList } from '@queen-ts/client';
import { hasRetention } from '@queen-ts/client/internal';
import { fetchFlowControls, listFlowControls, pauseText } from '../commands/flow-control.ts';
import { findQueue, listGroups, listQueues, requireQueue } from '../commands/lookups.ts';
import { routesOf } from '../commands/routes.ts';
import { holdText } from '../commands/why.ts';
import { formatBytes, plural } from '../conventions/text.ts';
import { checkStateBudget } from './budget-check.ts';
import { checkDependencies } from './dependency-check.ts';
import { warnOf } from './finding.ts';
import type { Finding } from './finding.ts';
import { checkIds } from './id-check.ts';
import { checkBlocked, checkDeadLetters } from './job-checks.ts';
import { checkPipelines } from './pipeline-check.ts';
import { checkPools } from './pool-check.ts';

const PAGE_SIZE = 1000;

/** A group whose unsettled messages keep less than this from retention is not reported. */
const HELD_BYTES_MIN = 16 * 1024 * 1024;

type InFlight = ResponseOf<'GET /api/v1/consumer-groups/:group/queues/:queue/inflight'>;

/** `cluster` is undefined if the token may not see the members. */
type Check = (queen: Queen, cluster?: ClusterMembers) => Promise<Finding>;

/** The checks, by name. */
export const QUEUE_CHECKS: Readonly<Record<string, Check>> = {
  state: checkStateBudget,
  retention: checkRetention,
  ids: checkIds,
  topics: checkTopics,
  unsettled: checkUnsettled,
  caps: checkCaps,
  consumers: checkConsumers,
  dlq: checkDeadLetters,
  retries: checkRetries,
  failures: checkFailures,
  pauses: checkPauses,
  routes: checkRoutes,
  schedules: checkSchedules,
  pools: checkPools,
  dependencies: checkDependencies,
  blocked: checkBlocked,
  pipelines: checkPipelines,
  labels: checkLabels,
};

async function checkLabels(queen: Queen): Promise<Finding> {
  const queues = await listQueues(queen);
  const namespaces = new Set(queues.map(({ namespace }) => namespace));
  const missed = queues.flatMap(({ name, namespace }) => {
    const meant = /^([^.]+)\./.exec(name)?.[1];
    return !namespace && meant !== undefined && namespaces.has(meant) ? { name, meant } : [];
  });
  return warnOf(
    missed.map(({ name, meant }) => `pops of the namespace ${meant} leave out ${name}`),
    'no queue lacks the namespace that its name shares with others',
    `A configured queue takes no labels from its name. Set them, as in \`queen-ts queue configure ${missed[0]?.name} --namespace ${missed[0]?.meant}\`.`,
  );
}

async function checkRoutes(queen: Queen): Promise<Finding> {
  const problems = new Set<string>();
  for (const { name: own, route, options } of await listQueues(queen)) {
    const mayHold = route?.readers.length && options.completedRetentionSeconds;
    const unread = mayHold && (await findQueue(queen, own))?.route?.unreadPartitions;
    if (unread)
      problems.add(
        `${own} keeps everything in ${plural(unread, 'partition')} with a backlog from before its routes: consume or purge that backlog, or set retentionSeconds`,
      );
    for (const { queue, missing } of route?.from ?? [])
      if (missing)
        problems.add(`${own} reads the deleted queue ${queue}: create it, or change from`);
    for (const { queue, group, stalled, unrouted, expired, expiredIsUpperBound } of routesOf(
      own,
      route,
    )) {
      const name = group === undefined ? queue : `group ${group} of ${queue}`;
      if (stalled !== null) problems.add(`${name} is stalled: ${stalled}`);
      if (unrouted > 0)
        problems.add(
          `${name} left out ${plural(unrouted, 'message')} without a usable partitionBy value`,
        );
      if (expired > 0)
        problems.add(
          `${name} missed ${expiredIsUpperBound ? 'up to ' : ''}${plural(expired, 'message')} that expired, or went in a purge or deletion`,
        );
    }
  }
  const fix =
    'See `queen-ts queue describe QUEUE`. If a route is stalled, it goes on by itself once the cause is gone.';
  return warnOf(
    [...problems],
    'no reading queue or filtered group is stalled or has missed a message',
    fix,
  );
}

async function checkRetention(queen: Queen): Promise<Finding> {
  const problems = (await listQueues(queen, { sort: 'bytes' }))
    .filter(
      (queue) => queue.retainedBytes > 0 && !hasRetention(queue.options) && !isOnlyKafka(queue),
    )
    .filter((queue) => queue.options.preset !== 'events')
    .map((queue) => `${queue.name} keeps ${formatBytes(queue.retainedBytes)} for ever`);
  const fix =
    'Set a rule: `queen-ts queue configure QUEUE retentionEnabled=true completedRetentionSeconds=86400`.';
  return warnOf(problems, 'every queue with messages has a rule', fix);
}

function isOnlyKafka({ options, groups }: Awaited<ReturnType<typeof listQueues>>[number]): boolean {
  return options.kafkaPartitions !== undefined && groups === 0;
}

async function checkTopics(queen: Queen): Promise<Finding> {
  const problems: string[] = [];
  for (const queue of await listQueues(queen, { sort: 'bytes' })) {
    const { name, options, retainedBytes } = queue;
    if (options.kafkaPartitions === undefined) continue;
    const { kafkaConfigs: configs = {} } = await requireQueue(queen, name);
    const hasRule =
      configs['cleanup.policy']?.includes('compact') || Number(configs['retention.bytes']) >= 0;
    const holdsMessages = isOnlyKafka(queue) && retainedBytes > 0;
    const seconds = options.retentionEnabled ? options.retentionSeconds : 0;
    const isCompactOnly = configs['cleanup.policy'] === 'compact';
    if (isCompactOnly && seconds && seconds === Math.ceil(Number(configs['retention.ms']) / 1000)) {
      problems.push(
        `${name} is only compacted, but loses unread messages after ${seconds} s until \`queen-ts queue configure ${name} retentionSeconds=0\``,
      );
    }
    if (!options.kafkaCleanup && (hasRule || holdsMessages)) {
      problems.push(
        `${name} frees nothing by Kafka's rules until \`queen-ts queue configure ${name} kafkaCleanup=true\``,
      );
    } else if (holdsMessages && !hasRule && !hasRetention(options)) {
      problems.push(
        `${name} keeps ${formatBytes(retainedBytes)} until a client deletes its records`,
      );
    }
  }
  const fix =
    'A topic is bounded by `retention.ms`, or with `kafkaCleanup` by `retention.bytes`, compaction or DeleteRecords.';
  return warnOf(problems, 'every Kafka topic applies its rules', fix);
}

/** The totals of the groups in pop mode that have pending messages. */
async function* eachInFlight(
  queen: Queen,
): AsyncGenerator<InFlight & { readonly queue: string; readonly group: string }> {
  for (const { queue, group, mode, pending } of await listGroups(queen, {})) {
    if (mode !== 'pop' || pending === 0) continue;
    const totals = await queen.admin.listInFlight(queue, group, { limit: 1 });
    yield { ...totals, queue, group };
  }
}

/** It only advises about `maxInFlight`, which busy workers reach in normal use. */
async function checkCaps(queen: Queen): Promise<Finding> {
  const problems: string[] = [];
  const advice: string[] = [];
  for await (const { queue, group, capped } of eachInFlight(queen)) {
    if (capped === undefined) continue;
    const { partitions, partition, cap } = capped;
    const others = partitions > 1 ? ` and ${partitions - 1} more` : '';
    (cap.name === 'maxInFlight' ? advice : problems).push(
      `group ${group} of ${queue}, partition ${partition}${others}: ${cap.explanation}`,
    );
  }
  const fix =
    'See `queen-ts why QUEUE PARTITION`, and change options with `queen-ts group mode GROUP QUEUE pop`.';
  const finding = warnOf([...problems, ...advice], 'no cap of pop mode holds messages back', fix);
  return problems.length === 0 && advice.length > 0 ? { ...finding, status: 'info' } : finding;
}

async function checkUnsettled(queen: Queen): Promise<Finding> {
  const problems: string[] = [];
  for await (const { queue, group, retentionHolds: holds } of eachInFlight(queen)) {
    if (holds === undefined || holds.bytes < HELD_BYTES_MIN) continue;
    const { bytes, largest } = holds;
    const others =
      bytes > largest.bytes ? `, and others hold ${formatBytes(bytes - largest.bytes)}` : '';
    problems.push(
      `group ${group} of ${queue}, partition ${largest.partition}: ${holdText(largest)}${others}`,
    );
  }
  const fix =
    'See `queen-ts why QUEUE PARTITION`. To postpone a job for long, ack it and push it again with a delay.';
  return warnOf(problems, 'no unsettled message holds retention back', fix);
}

async function checkConsumers(queen: Queen): Promise<Finding> {
  const problems: string[] = [];
  for (let offset = 0, total = 1; offset < total; offset += PAGE_SIZE) {
    const page = await queen.admin.getConsumers({ limit: PAGE_SIZE, offset });
    if (page.observedSeconds === null) return { status: 'skip', detail: 'only a leader knows' };
    total = page.total;
    for (const { queue, group, pending, noConsumer } of page.groups) {
      const who = group === null ? queue : `group ${group} of ${queue}`;
      if (noConsumer) problems.push(`${who} has ${pending} pending and no consumer`);
    }
  }
  const kafkaProblems = await unattendedKafkaGroups(queen);
  const fix = `Start a consumer, or remove the group with \`queen-ts group delete\`${kafkaProblems.length > 0 ? " or Kafka's tools" : ''}.`;
  return warnOf([...problems, ...kafkaProblems], 'no backlog is unattended', fix);
}

/** A group that never had members belongs to consumers that assign their own partitions, and may be in use. */
async function unattendedKafkaGroups(queen: Queen): Promise<string[]> {
  const problems: string[] = [];
  let after: string | undefined;
  do {
    const page = await queen.admin.listKafkaGroups({ limit: PAGE_SIZE, after });
    const dead = page.groups.filter(
      (it) => it.state === 'Empty' && it.generation > 0 && it.lag > 0,
    );
    problems.push(
      ...dead.map((it) => `Kafka group ${it.group} has ${it.lag} pending and no consumer`),
    );
    after = page.nextAfter ?? undefined;
  } while (after !== undefined);
  return problems;
}

/** It only advises, because the defaults are no fault. */
async function checkRetries(queen: Queen): Promise<Finding> {
  const problems = (await listQueues(queen)).flatMap((queue) => {
    const { retryLimit, backoffMs, pauseOnFailure } = queue.options;
    const isDefault = retryLimit === QUEUE_DEFAULTS.retryLimit && !backoffMs && !pauseOnFailure;
    return isDefault && !isOnlyKafka(queue)
      ? `${queue.name} gives up its messages in a short outage`
      : [];
  });
  const fix =
    'Choose a preset: `queen-ts queue configure QUEUE preset=jobs`, or `preset=events` if no message may overtake another.';
  const finding = warnOf(problems, 'no queue relies on the default retries', fix);
  return problems.length === 0 ? finding : { ...finding, status: 'info' };
}

async function checkFailures(queen: Queen): Promise<Finding> {
  const { partitions = [] } = await fetchFlowControls(queen);
  const problems = partitions.flatMap(({ queue, group, partition, pause }) =>
    pause.by === 'pauseOnFailure'
      ? `group ${group} of ${queue}, partition ${partition}: ${pause.reason}`
      : [],
  );
  const fix =
    'See `queen-ts why QUEUE PARTITION`. Then retry all with `queen-ts group retry GROUP QUEUE`, or skip one message with `queen-ts group repair`.';
  return warnOf(problems, 'no failure has paused a partition', fix);
}

async function checkPauses(queen: Queen): Promise<Finding> {
  const problems = (await listFlowControls(queen)).flatMap(({ queue, group, pause }) =>
    pause?.until === null
      ? `${group === null ? queue : `group ${group} of ${queue}`} was paused ${pauseText(pause)}`
      : [],
  );
  const fix = 'End the pause with `queen-ts queue resume` or `queen-ts group resume`.';
  return warnOf(problems, 'nothing is paused until resumed', fix);
}

async function checkSchedules(queen: Queen): Promise<Finding> {
  const problems: string[] = [];
  let after: string | null = null;
  try {
    do {
      const page: ScheduleList = await queen.schedules.list({ limit: PAGE_SIZE, after });
      problems.push(
        ...page.schedules.flatMap(({ name, warning }) => (warning ? `${name}: ${warning}` : [])),
      );
      after = page.nextAfter;
    } while (after !== null);
  } catch (error) {
    if (error instanceof QueenError && error.status === 403)
      return { status: 'skip', detail: error.message };
    throw error;
  }
  return warnOf(
    problems,
    'no cron expression is ambiguous',
    'Check the next runs with `queen-ts schedule get`, and change the expression with `queen-ts schedule put`.',
  );
}
