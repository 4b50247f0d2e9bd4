// A filtered group consumes a hidden queue that reads the group's queue (wire contract §27.4).

import {
  EFFECT,
  QUEUE_MODE_GROUP,
  tenantField,
  whereText,
  withMeantNumbers,
} from '@queen-ts/protocol';
import type {
  CommandOf,
  OutcomeFor,
  PopCommand,
  PopOutcome,
  Refused,
  Subscription,
} from '@queen-ts/protocol';
import { noNumberLeft } from '../../state/numbers.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { currentRules, isBehind } from '../../state/routing/routes.ts';
import type { Route } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { ensureRegistered, refuseBeingDeleted, subscriptionStartUs } from '../groups/create.ts';
import { implicitQueueId, refuseNewQueue } from '../queues/create.ts';
import { hiddenOptions } from './inheritance.ts';
import { planRouting } from './resume.ts';
import { putRoute, refused, refuseRules } from './rules.ts';

type NewGroup = Pick<PopCommand, 'group' | 'subscription' | 'conflation'> & {
  readonly where: string;
};

/** A pop's outcome with the state of `route`, if that is the route of a filtered group. */
export function withFilter(route: Route | undefined, outcome: PopOutcome): PopOutcome {
  if (route?.group === undefined) return outcome;
  const filtered = route.stall ? 'stalled' : isBehind(route) ? 'catching-up' : 'current';
  return { ...outcome, filtered };
}

/** The same for a repeated pop, since neither a lease nor a remembered outcome has that state. */
export function withRecalledFilter(
  state: State,
  { scope }: PopCommand,
  outcome: PopOutcome,
): PopOutcome {
  const [claim] = outcome.claims;
  if (claim === undefined || scope.kind === 'labels') return outcome;
  const queue = state.queueOf(state.partitions.numbers.get(claim.partitionNumber));
  return withFilter(queue?.routing?.route, outcome);
}

/** Checks the filter of a pop, and creates its group if that is new. */
export function admitFilter(
  context: PlanContext,
  name: string,
  pop: NewGroup,
): Refused | undefined {
  const source = context.scope.queueNamed(name);
  if (source === undefined)
    return refused(
      'queue_not_found',
      `queue ${JSON.stringify(name)} does not exist: create it before a filtered group`,
    );
  const hidden = source.queueOfGroup(pop.group);
  if (hidden === source) return createGroup(context, source, pop);
  const { where } = currentRules(hidden.routing!.route)[0]!.stored;
  if (where === pop.where) return undefined;
  // Release 0.4.0 stored some filters in another form.
  const text = whereText(withMeantNumbers(JSON.parse(where)));
  if ([text, whereText(JSON.parse(where))].includes(whereText(JSON.parse(pop.where))))
    return undefined;
  const stored = JSON.stringify(text);
  return refused(
    'where_mismatch',
    `the group has the filter ${stored}: send that one, or change its subscription`,
  );
}

/** Plans a change of a group's filter. It applies to later pushes. */
export function planSetFilter(
  context: PlanContext,
  { queue, group, where, start }: CommandOf<'setFilter'>,
): OutcomeFor<'setFilter'> | Refused {
  const hidden = context.scope.queueNamed(queue, group);
  const found = { kind: 'setFilter', found: true } as const;
  if (hidden?.isHidden !== true || !hidden.isReader || hidden.routing!.route!.group !== group) {
    if (start === undefined) return { ...found, found: false };
    const subscription: Subscription = { mode: start === 'all' ? 'all' : 'new' };
    return (
      admitFilter(context, queue, { group, where, subscription, conflation: undefined }) ?? found
    );
  }
  const wanted = [{ source: hidden.base, where, partitionBy: 'same' }];
  const refusal = refuseRules(context, hidden, { wanted });
  if (refusal === undefined) putRoute(context, hidden, { wanted }, { group, sinceUs: undefined });
  return refusal ?? found;
}

function createGroup(context: PlanContext, source: QueueState, pop: NewGroup): Refused | undefined {
  const { state } = context;
  const { group, where, subscription } = pop;
  const key = `${source.name}\u0001${group}`;
  if (context.scope.narrowing !== undefined)
    return refused(
      'scope_denied',
      'a key or client token cannot give a group a filter: create the filtered group with a token that has a role',
    );
  const problem = refuseNewGroup(state, source, group);
  if (problem !== undefined) return problem;
  const retired = source.retiredQueueOf(group);
  const wanted = [{ source, where, partitionBy: 'same' }];
  // The caller's grants cover the source, but not the name of the hidden queue.
  return context.within({ access: { tenant: source.tenant } }, () => {
    const refusal =
      (retired ? undefined : refuseNewQueue(context, key)) ??
      (context.spent.group ? noNumberLeft('group') : refuseRules(context, retired, { wanted }));
    if (refusal !== undefined) return refusal;
    const hidden = retired ?? createHidden(context, source, key);
    const sinceUs =
      subscription.mode === 'from' ? subscriptionStartUs(state, subscription.fromUs) : 0;
    putRoute(
      context,
      hidden,
      { wanted },
      {
        group,
        sinceUs: subscription.mode === 'new' ? undefined : sinceUs,
      },
    );
    // The route decides where the group starts, so the group takes every copy.
    ensureRegistered(context, hidden, { ...pop, subscription: { mode: 'all' } });
    if (subscription.mode !== 'all')
      context.jobs.queueChanged(source, {
        cause: 'subscription',
        group,
        beforeUs: subscription.mode === 'new' ? undefined : sinceUs,
      });
    // The first pop gets the first matches. A large entry leaves them to the next cycle.
    if (context.payload.length === 0) planRouting(context);
    return undefined;
  });
}

/** Refuses a name for a new filtered group. `source` is undefined if the queue does not exist yet. */
export function refuseNewGroup(
  state: State,
  source: QueueState | undefined,
  group: string,
): Refused | undefined {
  if (group === QUEUE_MODE_GROUP || group === '')
    return refused('bad_request', 'where needs a consumerGroup');
  if (source === undefined) return undefined;
  const key = `${source.name}\u0001${group}`;
  const retired = source.retiredQueueOf(group);
  const taken = refuseBeingDeleted(source, group);
  if (taken !== undefined) return taken;
  if (source.isHidden || state.tenants.queuesOf(source.tenant).get(key) !== retired)
    return refused(
      'bad_request',
      `a queue has the name ${JSON.stringify(key)}, which this group needs: rename the group`,
    );
  if (isInUse(state, source.groupByName(group)))
    return refused(
      'where_mismatch',
      'the group exists without a filter: delete it, or use another name',
    );
  return undefined;
}

function createHidden(context: PlanContext, source: QueueState, key: string): QueueState {
  const { state } = context;
  context.emit({
    kind: EFFECT.QUEUE_PUT,
    queue: state.nextQueue,
    ...tenantField(source.tenant),
    name: key,
    id: implicitQueueId(state),
    createdUs: state.nowUs,
    options: hiddenOptions(source),
  });
  return context.scope.queueNamed(key)!;
}

/** A deleted group may have left a row for its dead letters. */
function isInUse(state: State, group: GroupState | undefined): boolean {
  if (group === undefined) return false;
  return group.isRegistered || group.cursors > 0 || group.isPopMode || state.flow.groups.has(group);
}
