// Who may use a job. The grants for its queue and partition decide, and a job outside them does not exist.

import type { Refused } from '@queen-ts/protocol';
import { allows, isGranted, shown } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { adoptRow, unadoptedJob } from '../../migrations/job-adoption/index.ts';
import { retainedRow } from './places.ts';
import type { Job } from './records/record.ts';
import { Jobs } from './records/state.ts';

const OPS = {
  see: ['read', 'produce', 'consume'],
  inspect: ['read', 'consume'],
  produce: ['produce'],
  consume: ['consume'],
  notify: ['notify'],
} as const;

/** Whether the caller may use a job of its tenant. The worker of a copy needs only the grant for that copy. */
export function mayUseJob(scope: Scope, job: Job, use: keyof typeof OPS): boolean {
  const { state, grants, narrowing } = scope;
  if (grants === undefined) return true;
  const covers = (name: string, partition: string): boolean =>
    isGranted(grants, name) &&
    (narrowing === undefined ||
      OPS[use].some(
        (op) =>
          allows(narrowing.layers, {
            kind: 'queue',
            op,
            name,
            partition,
            group: op === 'consume' ? job.group : undefined,
          }) &&
          (op !== 'consume' || mayHaveGot(scope, job, name, partition)),
      ));
  if (covers(job.queue, job.partition)) return true;
  const runner = state.groups.get(job.runner)?.queue;
  const place = job.places.find(({ queue }) => queue === runner?.number);
  const row =
    use === 'produce' || use === 'notify' || place === undefined ? 0 : retainedRow(state, place);
  return row !== 0 && covers(runner!.name, state.partitions.names.nameText(row));
}

/** A filter may hide a job from a consumer, so its grant counts only for the group that has got the job. */
function mayHaveGot(
  { state, narrowing }: Scope,
  job: Job,
  name: string,
  partition: string,
): boolean {
  const group = state.groups.get(job.runner)?.name;
  return (
    group !== undefined &&
    allows(narrowing!.layers, { kind: 'queue', op: 'consume', name, partition, group })
  );
}

/** The job of an id, if the caller may see it. */
export function visibleJob(scope: Scope, id: string): Job | undefined {
  const job = scope.state.feature(Jobs).find(scope.tenant, id) ?? unadoptedJob(scope, id);
  return job !== undefined && mayUseJob(scope, job, 'see') ? job : undefined;
}

/** The same for a planner, which first adopts a record of release 0.4.0. */
export function plannedJob(context: PlanContext, id: string): Job | undefined {
  const job = visibleJob(context.scope, id);
  return job?.serial === 0 ? adoptRow(context, job.tenant, id) : job;
}

/** The grant for events does not show a job to its holder. */
export function notifiableJob({ scope }: PlanContext, id: string): Job | undefined {
  const job = scope.state.feature(Jobs).find(scope.tenant, id);
  return job !== undefined && mayUseJob(scope, job, 'notify') ? job : undefined;
}

export function jobNotFound(id: string): Refused {
  const message = `there is no job ${shown(id)}: the id is wrong, or its record has expired`;
  return { kind: 'refused', code: 'job_not_found', message };
}
