// Promotes a standby from any of its nodes (ADR 0097). A majority of the mirrors stops copying, and the one with the
// longest log campaigns. Raft elects at most one leader, so the steps may be interrupted, repeated or run twice at once.

import { BrokerError } from '@queen-ts/protocol';
import type { LinkReport } from '../../monitoring/link-status.ts';
import { isUnavailable } from '../../monitoring/monitor.ts';
import type { Monitor } from '../../monitoring/monitor.ts';
import { SourceError } from './source-client.ts';
import type { SourceClient } from './source-client.ts';

const FORCE = 'To promote anyway, add --force';

/** What a promotion works with. */
export interface PromotionParts {
  readonly monitor: Pick<Monitor, 'gather' | 'ask'>;
  /** Undefined if the node has no QUEEN_LINK_SOURCE. */
  readonly client: SourceClient | undefined;
  readonly sourceId: string;
  readonly keyProblem: string | undefined;
}

interface Reply {
  readonly nodeId: number;
  readonly report: LinkReport;
}

/** Starts the election. Rejects with `link_conflict` if it has changed nothing, and otherwise with `outcome_unknown`. */
export async function beginPromotion(parts: PromotionParts, isForced: boolean): Promise<void> {
  const { monitor, sourceId } = parts;
  const { reports, nodesMissing } = await monitor.gather('link', {});
  const majority = Math.floor((reports.length + nodesMissing.length) / 2) + 1;
  const replies = reports.filter(({ report }) => report.status.source === sourceId);
  const mirrors = replies.filter(({ report }) => report.mirror !== undefined);
  // A node that has entries of the new cluster campaigns by itself, and only needs the others to vote.
  const hasBegun = mirrors.length < replies.length;
  let voters = mirrors;
  let isSourceGone = false;
  if (!hasBegun) {
    if (mirrors.length < majority) {
      throw conflict(
        `a promotion needs ${majority} seeded nodes, but only ${mirrors.length} responded: start the others. If they are lost, stop this node and run \`queen-ts recover\` on it`,
      );
    }
    const complete = mirrors.filter((it) => isHandedOver(it, mirrors));
    if (complete.length >= majority) voters = complete;
    else {
      const url = parts.client && (await respondingUrl(parts.client));
      if (!isForced) refuseLoss(parts, mirrors, url);
      isSourceGone = parts.client !== undefined && url === undefined;
    }
    if (!isForced && parts.keyProblem !== undefined)
      throw conflict(`${parts.keyProblem}. ${FORCE}`);
  }
  const stopped = await stopAll(parts, voters, isSourceGone);
  if (hasBegun) return;
  if (stopped.length < majority) throw interrupted();
  const indexOf = ({ report }: Reply): number => report.status.position?.index ?? 0;
  const founder = stopped.reduce((best, it) => (indexOf(it) > indexOf(best) ? it : best));
  const disks = mirrors.map(({ nodeId, report }) => [nodeId, report.mirror!.incarnation] as const);
  await monitor
    .ask(founder.nodeId, 'link', { step: 'found', voters: disks })
    .catch((error: unknown) => {
      throw isUnavailable(error) ? interrupted() : error;
    });
}

/** The error for a promotion that has begun and not ended. */
export function interrupted(): BrokerError {
  return new BrokerError(
    'outcome_unknown',
    'the promotion has begun but is not complete, and may still succeed: start the nodes that are down and repeat it',
  );
}

/** The error for a promotion that has changed nothing. */
export function conflict(message: string): BrokerError {
  return new BrokerError('link_conflict', message);
}

/** Whether a mirror has copied the entry in which the source hands over to this standby. */
function isHandedOver({ report }: Reply, mirrors: readonly Reply[]): boolean {
  const successors = report.status.fence?.successors ?? [];
  return mirrors.some((it) => successors.includes(it.report.status.id ?? ''));
}

/** Throws unless the source is gone. */
function refuseLoss(
  { client }: PromotionParts,
  mirrors: readonly Reply[],
  url: string | undefined,
): void {
  const isForOthers = (it: Reply): boolean =>
    (it.report.status.fence?.successors.length ?? 0) > 0 && !isHandedOver(it, mirrors);
  if (mirrors.some(isForOthers))
    throw conflict(`the source has handed over to another standby. ${FORCE}`);
  if (client === undefined)
    throw conflict(
      `without QUEEN_LINK_SOURCE, this node cannot tell whether the source still takes writes. ${FORCE}`,
    );
  if (url === undefined) return;
  throw conflict(
    `the source responds at ${url} and has not handed over, so both sites could take writes: run \`queen-ts standby switch\`, or stop the source. ${FORCE}`,
  );
}

async function respondingUrl(client: SourceClient): Promise<string | undefined> {
  const responds = async (url: string): Promise<boolean> => {
    try {
      await client.facts(url);
      return true;
    } catch (error) {
      if (error instanceof SourceError) return error.isFromBroker;
      throw error;
    }
  };
  return client.urls[(await Promise.all(client.urls.map(responds))).indexOf(true)];
}

async function stopAll(
  { monitor }: PromotionParts,
  mirrors: readonly Reply[],
  isSourceGone: boolean,
): Promise<Reply[]> {
  const replies = mirrors.map(async ({ nodeId }) => {
    try {
      return [
        { nodeId, report: await monitor.ask(nodeId, 'link', { step: 'stop', isSourceGone }) },
      ];
    } catch (error) {
      if (isUnavailable(error)) return [];
      throw error;
    }
  });
  return (await Promise.all(replies)).flat();
}
