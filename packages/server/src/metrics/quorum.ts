// Metrics of the quorum. Each scrape asks the members, as `cluster status` does.

import type { QuorumHealth } from '@queen-ts/cluster';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';
import type { Edge } from '../edge.ts';
import { counter, gauge } from '../monitoring/families.ts';
import { REPORT_TIMEOUT_US } from '../monitoring/monitor.ts';

type Series = readonly [labels: Readonly<Record<string, number>>, value: number];

/** Adds what this node can find out about the quorum. */
export function addQuorum(registry: Registry, { admin, monitor }: Edge): void {
  // The families of one scrape are collected together, and share one survey.
  let survey: Promise<QuorumHealth> | undefined;
  const add = (
    family: { readonly name: string; readonly help: string; readonly labelNames?: string[] },
    seriesOf: (health: QuorumHealth) => readonly Series[],
  ): Gauge =>
    new Gauge({
      ...family,
      registers: [registry],
      async collect() {
        survey ??= admin.health(REPORT_TIMEOUT_US).finally(() => (survey = undefined));
        const series = seriesOf(await survey);
        this.reset();
        for (const [labels, value] of series) this.set(labels, value);
      },
    });
  add({ name: 'queen_raft_can_commit', help: 'Whether a write would commit.' }, (it) => [
    [{}, Number(it.canCommit)],
  ]);
  const toleratedHelp = 'How many members can stop now, whichever they are.';
  add({ name: 'queen_raft_tolerated_failures', help: toleratedHelp }, (it) => [
    [{}, it.toleratedFailures],
  ]);
  const linksHelp = 'Pairs of responding voters that do not reach each other.';
  add({ name: 'queen_raft_broken_links', help: linksHelp }, (it) => [[{}, it.brokenLinks.length]]);
  const countsHelp = 'Whether a member responds, follows the leader and has its log.';
  add(
    { name: 'queen_raft_member_current', help: countsHelp, labelNames: ['node'] },
    ({ leader = admin.view(), problems }) =>
      leader.members.map(({ nodeId }) => [{ node: nodeId }, Number(!problems.has(nodeId))]),
  );
  gauge(registry, 'queen_raft_voters', 'Members that vote.', () => {
    return admin.view().members.filter(({ role }) => role === 'voter').length;
  });
  counter(
    registry,
    'queen_raft_restored_members_total',
    'Members that this node, as the leader, found without entries that they had acknowledged.',
    () => monitor.telemetry.restoredMembersTotal,
  );
}
