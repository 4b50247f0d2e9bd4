// Runs `standby switch` or `standby promote`, never with force, until it succeeds.

import { formatUuid } from '@queen-ts/base';
import { CliError, switchSites } from '@queen-ts/cli';
import { QueenError } from '@queen-ts/client';
import type { Link } from './link.ts';
import { linkOf, submit } from './site.ts';
import type { Serve, Site } from './site.ts';

const REQUEST_US = 2_000_000;
const RETRY_US = 300_000;

export async function changeSite(source: Site, standby: Site, link: Link): Promise<void> {
  const { world } = source.cluster;
  const clients = { source: sourceClient(source), standby: standbyClient(standby, link) };
  for (;;) {
    try {
      if (world.profile.sites!.change !== 'switch') await clients.standby.cluster.promoteStandby();
      else
        await switchSites({
          ...clients,
          waitMs: source.dice.pick([100, 2000]),
          ask: async () => {},
          nowMs: () => world.time.nowUs / 1000,
          pause: (delayMs) => source.pause(delayMs * 1000),
        });
      return;
    } catch (error) {
      if (!(error instanceof QueenError || error instanceof CliError)) throw error;
      world.count('promotionRepeated');
      world.trace.add(() => `operator: ${error.message}`);
      await source.pause(source.dice.below(RETRY_US));
    }
  }
}

function send<T>(site: Site, nodeId: number, serve: Serve<T>, waitUs = REQUEST_US): Promise<T> {
  return site
    .ask(nodeId, waitUs, serve)
    .catch(({ code = 'network', message }) => Promise.reject(new QueenError(code, message)));
}

function sourceClient(site: Site) {
  const { clusterId } = site.cluster.observer.committed.engine.identity!;
  const setFence = (isFenced, successors = []) =>
    send(site, site.leaderId, async (broker, deadlineUs, process) => {
      await submit(broker, deadlineUs, { kind: 'setFence', isFenced, successors, isForced: false });
      return linkOf(process);
    });
  return {
    admin: { getMembers: async () => ({ clusterId: formatUuid(clusterId) }) },
    cluster: {
      link: () => send(site, site.anyId, async (_broker, _deadlineUs, process) => linkOf(process)),
      fence: (options) => setFence(true, options?.successors),
      unfence: () => setFence(false),
    },
  };
}

function standbyClient(site: Site, link: Link) {
  const members: Serve<object> = async (_broker, _deadlineUs, process) => {
    const { reports, nodesMissing } = await link.monitorOf(process).gather('link', {});
    const links = reports.map(({ report }) => ({ link: report!.status }));
    return { members: [...links, ...nodesMissing.map(() => ({}))] };
  };
  const promote: Serve<void> = async (_broker, _deadlineUs, { standby }) => {
    if (standby!.isStandby) await standby!.promote(false);
  };
  return {
    admin: { getMembers: () => send(site, site.anyId, members) },
    cluster: { promoteStandby: () => send(site, site.anyId, promote, 2 * REQUEST_US) },
  };
}
