// The steps of a planned switch: fence, wait for the standby, hand over, promote. Until the handover a failure lifts the
// fence again. After it the source stays fenced, and running the command again goes on from there.

import { QueenError } from '@queen-ts/client';
import type { LinkStatus, Queen } from '@queen-ts/client';
import { CliError, EXIT } from '../conventions/exit.ts';

const POLL_MS = 50;

/** What a switch works with. */
interface SwitchParts {
  readonly source: Queen;
  readonly standby: Queen;
  readonly waitMs: number;
  readonly nowMs: () => number;
  readonly pause: (delayMs: number) => Promise<void>;
  /** Rejects unless the user agrees. */
  readonly ask: () => Promise<void>;
}

/** Resolves with the status of the promoted cluster. */
export async function switchSites(parts: SwitchParts): Promise<LinkStatus> {
  const { source, standby } = parts;
  const { clusterId } = await source.admin.getMembers();
  const { links, majority } = await linksOf(standby);
  if (!links.some((it) => it.source === clusterId))
    throw new CliError(
      `the nodes of --to are not a standby of cluster ${clusterId}: check --url and --to`,
    );
  let { fence } = await source.cluster.link();
  if (fence === undefined || fence.successors.length === 0) {
    if (links.some(({ role }) => role !== 'standby'))
      throw new CliError(
        'the standby was promoted without a handover: stop the source, or run `queen-ts standby fence` on it',
      );
    const problems = links.flatMap(({ follower }) => follower?.error ?? []);
    if (links.length - problems.length < majority) {
      const cause = problems[0] ?? 'start its nodes that are down';
      throw new CliError(
        `nothing was changed, because fewer than ${majority} nodes of the standby are following: ${cause}`,
        EXIT.BROKER,
      );
    }
    await parts.ask();
    fence = await handOver(parts);
  }
  try {
    await untilCopied(
      parts,
      fence.index,
      ({ fence: copied, role }) => role !== 'standby' || copied?.index === fence.index,
    );
    return await standby.cluster.promoteStandby();
  } catch (error) {
    if (!(error instanceof QueenError || error instanceof CliError)) throw error;
    throw new CliError(
      `${error.message}. The source has handed over and stays fenced: repeat this command`,
      EXIT.BROKER,
    );
  }
}

async function handOver(parts: SwitchParts): Promise<NonNullable<LinkStatus['fence']>> {
  const { cluster } = parts.source;
  let successors: string[];
  try {
    const { index } = (await cluster.fence()).fence ?? throwLifted();
    const links = await untilCopied(
      parts,
      index,
      ({ follower }) => follower?.error === null && follower.scanned >= index,
    );
    successors = links.flatMap(({ id }) => id ?? []);
  } catch (error) {
    if (!(error instanceof QueenError || error instanceof CliError)) throw error;
    const state = await cluster.unfence().then(
      () => 'The source takes writes again',
      () => 'The source may be fenced: repeat this command, or run `queen-ts standby unfence`',
    );
    throw new CliError(`${error.message}. ${state}`, EXIT.BROKER);
  }
  const { fence } = await cluster.fence({ successors });
  return fence ?? throwLifted(': check both sites, then repeat this command');
}

/** A response shows the source's current state, which another operator may have changed since the request took effect. */
function throwLifted(advice = ''): never {
  throw new CliError(`another command has lifted the fence${advice}`, EXIT.BROKER);
}

/** Resolves with the status of every node that responds, once a majority has the entry. */
async function untilCopied(
  { standby, waitMs, nowMs, pause }: SwitchParts,
  index: number,
  hasIt: (link: LinkStatus) => boolean,
): Promise<LinkStatus[]> {
  const giveUpMs = nowMs() + waitMs;
  for (;;) {
    const { links, majority } = await linksOf(standby);
    if (links.filter(hasIt).length >= majority) return links;
    if (nowMs() >= giveUpMs)
      throw new CliError(`the standby has not copied entry ${index} in time`);
    await pause(POLL_MS);
  }
}

async function linksOf(standby: Queen): Promise<{ links: LinkStatus[]; majority: number }> {
  const { members } = await standby.admin.getMembers();
  return {
    links: members.flatMap(({ link }) => link ?? []),
    majority: Math.floor(members.length / 2) + 1,
  };
}
