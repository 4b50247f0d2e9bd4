// The fence and the promotion of a standby as an engine feature. The planner enforces the fence (ADR 0097).

import { formatUuid } from '@queen-ts/base';
import type { Id128, Rng } from '@queen-ts/base';
import { EFFECT } from '@queen-ts/protocol';
import type { EffectOf } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { fenceTransactions } from '../kafka-transactions/ending.ts';
import { LogHolds } from '../log-holds/state.ts';
import { admitSequenceGaps } from '../producers/lifetime.ts';
import { ancestorsAfter, isHandedOver } from './generations.ts';
import { SiteState } from './state.ts';
import type { Site } from './state.ts';

const HANDED_OVER =
  'this cluster was handed over to a standby, which may take writes by now: finish the switch by repeating `queen-ts standby switch`. Only if that standby is stopped for good, run `queen-ts standby unfence --force`';

/** What the first leader of a standby knows about its promotion. */
export interface PromotionStart extends Pick<
  NonNullable<Site['promotion']>,
  'forkIndex' | 'forkTerm' | 'dateUs' | 'copiedUntilUs'
> {
  readonly clusterId: Id128;
  readonly rng: Rng;
}

export const SITE: EngineFeature = {
  commands: {
    setFence(context, { isFenced, successors, isForced }) {
      const { site } = context.state.feature(SiteState);
      const before = site.fence?.successors;
      if (before !== undefined && before.length > 0) {
        const isRepeat = isFenced && successors.every((id) => before.includes(id));
        if (isRepeat) return { kind: 'setFence' };
        if (isFenced || !isForced)
          return { kind: 'refused', code: 'link_conflict', message: HANDED_OVER };
      }
      if (isFenced !== (before !== undefined) || successors.length > 0) {
        const fence = isFenced ? { index: context.state.entryIndex, successors } : undefined;
        context.emit({ ...site, fence });
      }
      return { kind: 'setFence' };
    },
  },
  effects: {
    siteSet: {
      apply: (state, site) => void (state.feature(SiteState).site = site),
      livePayload: null,
    },
    clusterRefounded: { apply: applyRefounding, livePayload: null },
  },
  checkpoint: sitesOf,
  dump: (state) =>
    sitesOf(state).map(({ generation, fence, promotion: it, ancestors = [] }) =>
      [
        `site of generation ${generation}`,
        fence && `fenced at ${fence.index} for [${fence.successors.join()}]`,
        it &&
          `forked from ${formatUuid(it.sourceId)} after ${it.forkTerm}/${it.forkIndex} by ${it.entryIndex} at ${it.dateUs}, complete until ${it.copiedUntilUs}, ${it.wasFenced ? 'fenced' : 'not fenced'}`,
        ...ancestors.map(
          ({ clusterId, epoch, lastIndex, isCut }) =>
            `continues ${formatUuid(clusterId)} of epoch ${epoch} after ${lastIndex}${isCut ? ' with a cut' : ''}`,
        ),
      ]
        .filter((part) => part !== undefined)
        .join(', '),
    ),
  data: null,
};

/** Turns the copy of a source's state into a cluster of its own. */
export function planPromotion(
  context: PlanContext,
  { clusterId, rng, ...facts }: PromotionStart,
): void {
  const { state } = context;
  const { site } = state.feature(SiteState);
  const wasFenced = isHandedOver(site);
  const ancestors = ancestorsAfter(state, facts.forkIndex, !wasFenced);
  const { identity, entryIndex, receiptKeys } = state;
  const promotion = { ...facts, sourceId: identity!.clusterId, entryIndex, wasFenced };
  context.emit({
    kind: 'siteSet',
    generation: site.generation + 1,
    fence: undefined,
    promotion,
    ancestors,
  });
  context.emit({ kind: 'clusterRefounded', clusterId, isHistoryLost: !wasFenced });
  const [newest] = receiptKeys;
  if (wasFenced || newest === undefined) return;
  // A receipt of the lost history names an offset that may come to hold another message.
  const secret = newest.secret.map(() => rng.u32());
  context.emit({ kind: EFFECT.RECEIPT_KEYS, keys: [{ id: newest.id + 1, secret, retiredUs: 0 }] });
}

function applyRefounding(
  state: State,
  { clusterId, isHistoryLost }: EffectOf<'clusterRefounded'>,
): void {
  state.identity = { ...state.identity!, clusterId };
  state.feature(LogHolds).byName.clear();
  if (!isHistoryLost) return;
  admitSequenceGaps({ state });
  fenceTransactions({ state });
}

function sitesOf(state: State): Site[] {
  const { site } = state.feature(SiteState);
  return site.generation > 0 || (site.fence ?? site.ancestors) !== undefined ? [site] : [];
}
