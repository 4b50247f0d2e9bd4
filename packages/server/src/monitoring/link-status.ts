// What a node says about its part in a pair of sites: as a standby, as its source, or after a promotion.

import { formatTimestampMs, formatUuid } from '@queen-ts/base';
import type { Clock } from '@queen-ts/base';
import type { Broker } from '@queen-ts/cluster';
import { LINK_HOLD_PREFIX } from '@queen-ts/engine';

/** How a mirror follows its source. `waiting` heals by itself, and `halted` needs an operator. */
export interface FollowerStatus {
  readonly state: 'following' | 'waiting' | 'halted' | 'idle';
  readonly source: string | null;
  readonly scanned: number;
  readonly sourceApplied: number | null;
  readonly lagEntries: number | null;
  readonly lagMs: number;
  readonly lastAnswerMs: number | null;
  readonly entries: number;
  readonly error: string | null;
}

/** The status as `GET /api/v1/system/link` shows it; its schema describes the fields. */
export interface LinkStatus {
  readonly role: 'primary' | 'fenced' | 'standby' | 'promoted';
  readonly leader: boolean;
  readonly generation: number;
  readonly fence?: { readonly index: number; readonly successors: readonly string[] } | undefined;
  readonly readers: readonly {
    readonly name: string;
    readonly after: number;
    readonly idleMs: number;
    readonly lost: boolean;
  }[];
  readonly holding: boolean;
  readonly source?: string;
  readonly sinceUs?: number;
  readonly position?: { readonly index: number; readonly term: number; readonly nowUs: number };
  readonly copiedUntil?: string;
  readonly fenced?: boolean;
  readonly sourceWritable?: boolean | undefined;
  readonly id?: string;
  readonly name?: string | undefined;
  readonly configuredSource?: readonly string[];
  readonly follower?: FollowerStatus;
}

/** What the nodes of a standby ask each other during a promotion. Without a step it changes nothing. */
export interface LinkQuery {
  readonly step?: 'stop' | 'found';
  /** For `stop`: whether no node of the source has responded. */
  readonly isSourceGone?: boolean;
  /** For `found`: the node id and the incarnation of each mirror that takes part. */
  readonly voters?: readonly (readonly [nodeId: number, incarnation: number])[];
}

/** The response to a {@link LinkQuery}. */
export interface LinkReport {
  readonly status: LinkStatus;
  /** Present while the node's log has only the source's entries. */
  readonly mirror?: { readonly incarnation: number };
}

/** The part of a node that was seeded from a source. */
export interface StandbyNode {
  /** Whether it has not been promoted yet. */
  readonly isStandby: boolean;
  /** What it adds to the status of any node. */
  status(): Partial<LinkStatus>;
  respond(query: LinkQuery): Promise<Omit<LinkReport, 'status'>>;
  /** Resolves when this node has applied the promotion. */
  promote(isForced: boolean): Promise<void>;
}

/** What the status is read from. */
export interface LinkParts {
  readonly broker: Pick<Broker, 'status'>;
  readonly clock: Clock;
  readonly standby?: StandbyNode | undefined;
}

/** The status of this node. */
export function linkStatusOf({ broker, clock, standby }: LinkParts): LinkStatus {
  const { role, site, log } = broker.status();
  const { generation = 0, fence, promotion } = site ?? {};
  const common = { leader: role === 'leader', generation, fence };
  if (standby?.isStandby === true)
    return { role: 'standby', ...common, readers: [], holding: false, ...standby.status() };
  const readers = (log.holds ?? [])
    .filter(({ name }) => name.startsWith(LINK_HOLD_PREFIX))
    .map(({ name, afterIndex, renewedAtUs, isLost }) => ({
      name: name.slice(LINK_HOLD_PREFIX.length),
      after: afterIndex,
      idleMs: Math.max(0, Math.floor((clock.wallUs() - renewedAtUs) / 1000)),
      lost: isLost,
    }));
  return {
    role: fence ? 'fenced' : promotion ? 'promoted' : 'primary',
    ...common,
    readers,
    holding: readers.some(({ lost }) => !lost),
    ...(promotion && {
      source: formatUuid(promotion.sourceId),
      sinceUs: promotion.dateUs,
      position: {
        index: promotion.forkIndex,
        term: promotion.forkTerm,
        nowUs: promotion.copiedUntilUs,
      },
      copiedUntil: formatTimestampMs(promotion.copiedUntilUs),
      fenced: promotion.wasFenced,
      ...standby?.status(),
    }),
  };
}

/** The status, or undefined for a cluster that has nothing to do with a standby. */
export function linkStatusIfAny(parts: LinkParts): LinkStatus | undefined {
  const status = linkStatusOf(parts);
  const isPlain =
    status.role === 'primary' && status.generation === 0 && status.readers.length === 0;
  return isPlain ? undefined : status;
}
