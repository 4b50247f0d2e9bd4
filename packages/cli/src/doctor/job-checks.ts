// The checks of `doctor` for blocked jobs, and for dead letters, of which some are jobs that cannot run again.

import type { Queen } from '@queen-ts/client';
import { listQueues } from '../commands/lookups.ts';
import { plural } from '../conventions/text.ts';
import { warnOf } from './finding.ts';
import type { Finding } from './finding.ts';
import { newestJobs, skipIfRefused } from './job-search.ts';

const BLOCKED_MAX = 1000;

/** Names the newest blocked job of each queue. */
export function checkBlocked(queen: Queen): Promise<Finding> {
  return queen.listJobs({ blocked: true, limit: BLOCKED_MAX }).then(({ rows, nextAfter }) => {
    // A broker of release 0.7.0 ignores the filter.
    const blocked = rows.filter(({ waitingFor }) => waitingFor === 'blocked');
    const problems = Array.from(
      Map.groupBy(blocked, ({ queue }) => queue),
      ([queue, jobs]) =>
        `${queue} has ${nextAfter === null ? '' : 'at least '}${plural(jobs.length, 'blocked job')}, such as ${jobs[0]!.id}: ${jobs[0]!.error}`,
    );
    const fix =
      'See them with `queen-ts job list --blocked`. Roll their code back or fix it: a worker that starts tries them again.';
    return warnOf(problems, 'no job is blocked', fix);
  }, skipIfRefused);
}

export async function checkDeadLetters(queen: Queen): Promise<Finding> {
  const queues = (await listQueues(queen)).filter(({ messages }) => messages.deadLetter);
  const failed = queues.some(({ options }) => options.durableSteps)
    ? await newestJobs(queen, 'failed').then(
        ({ jobs }) => jobs,
        (error: unknown) => skipIfRefused(error) && [],
      )
    : [];
  const compensated = Map.groupBy(
    failed.filter((it) => it.compensated),
    ({ queue }) => queue,
  );
  const problems = queues.map(({ name, messages: { deadLetter } }) => {
    const count = compensated.get(name)?.length;
    const rest = count ? ` and ${plural(count, 'compensated job')}` : '';
    return `${name} has ${plural(deadLetter!, 'dead letter')}${rest}`;
  });
  const fix = queues.some(({ name }) => compensated.has(name))
    ? 'See why with `queen-ts dlq list QUEUE`. A compensated job cannot run again: submit a new one, and purge its dead letter. Repair other jobs with `queen-ts job retry ID`.'
    : 'See why with `queen-ts dlq list QUEUE`, then redrive or purge them.';
  return warnOf(problems, 'there are no dead letters', fix);
}
