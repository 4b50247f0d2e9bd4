// `queen-ts cluster shrink`: removes the members whose pods a smaller StatefulSet no longer has.

import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { leaderView } from './cluster-join.ts';

type Options = ConnectionOptions & ConfirmOptions;

/** Adds the command. */
export function addShrink(parent: Command, context: CliContext): void {
  const command = withYes(brokerCommand(parent, 'shrink', 'remove the members above a node id'))
    .argument('<id>', 'the highest node id that stays', wholeNumber(1, 2 ** 31 - 1))
    .action((id: number, options: Options) =>
      withBroker(context, options, (session) => shrink(context, session, id, options)),
    );
  withExamples(command, ['queen-ts cluster shrink 3']);
}

async function shrink(
  context: CliContext,
  { queen, out }: Session,
  idMax: number,
  options: Options,
): Promise<void> {
  const { members, leader, nodeId: asked } = await leaderView(queen);
  const staying = members.filter(({ nodeId, voter }) => voter && nodeId <= idMax);
  const healthy = staying.filter(({ live, identityRefused }) => live && !identityRefused);
  // Dead members go first, so that each step keeps its majority. The node that takes the requests goes last.
  const leaving = members
    .filter(({ nodeId }) => nodeId > idMax)
    .toSorted(
      (a, b) =>
        Number(a.live) - Number(b.live) || Number(a.nodeId === asked) - Number(b.nodeId === asked),
    )
    .map(({ nodeId }) => nodeId);
  if (leaving.length > 0) {
    if (2 * healthy.length <= staying.length) {
      const message = `only ${healthy.length} of the ${staying.length} voters that would stay are healthy, which is no majority: repair the others first; nothing was changed`;
      throw new CliError(message, EXIT.BROKER);
    }
    await confirm(context, options, `Remove the nodes ${leaving.join(', ')}?`);
    if (leaving.includes(leader)) await queen.admin.transferLeadership(healthy[0]!.nodeId);
    for (const id of leaving) await queen.cluster.remove(id);
  }
  const voters = staying.map(({ nodeId }) => nodeId);
  out.result(
    { removed: leaving, voters },
    `Removed: ${leaving.join(', ') || 'none'}. Voters: ${voters.join(', ')}.`,
  );
}
