// `queen-ts cluster`: status, add, remove, replace, transfer and reset-clock. Every change can be run again:
// it looks at the membership and does what is left to do.

import type { ClusterMember, Membership } from '@queen-ts/client';
import { InvalidArgumentError } from 'commander';
import type { Command } from 'commander';
import { confirm, withYes } from '../conventions/confirm.ts';
import type { ConfirmOptions } from '../conventions/confirm.ts';
import { brokerCommand, withBroker } from '../conventions/connection.ts';
import type { ConnectionOptions, Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { withExamples } from '../conventions/help.ts';
import { parseDuration, wholeNumber } from '../conventions/values.ts';
import type { CliContext } from '../host.ts';
import { join, leaderView, viewWithNewsOf } from './cluster-join.ts';
import { addShrink } from './cluster-shrink.ts';
import { addStatus } from './cluster-status.ts';

const WAIT_MS = 600_000;

const parseId = wholeNumber(1, 2 ** 31 - 1);

interface JoinOptions extends ConnectionOptions, ConfirmOptions {
  readonly raft?: string;
  readonly http?: string;
  readonly wait?: number;
  readonly learner?: boolean;
  readonly newId?: number;
}

/** Adds the commands. */
export function addCluster(program: Command, context: CliContext): void {
  const cluster = program.command('cluster').description('show and change the members');
  for (const add of [
    addStatus,
    addAdd,
    addRemove,
    addShrink,
    addReplace,
    addTransfer,
    addResetClock,
  ])
    add(cluster, context);
}

function addAdd(parent: Command, context: CliContext): void {
  const command = brokerCommand(
    parent,
    'add',
    'add a node, and make it a voter once it has caught up',
  )
    .argument('<id>', 'its QUEEN_RAFT_NODE_ID; start it empty with QUEEN_RAFT_JOIN=true', parseId)
    .requiredOption('--raft <host:port>', 'its address for the other members', parseAddress)
    .requiredOption('--http <host:port>', 'its address for clients', parseAddress)
    .option('--learner', 'leave it a learner, which does not vote')
    .option('--wait <duration>', 'how long to wait for the node (default: 10m)', parseDuration)
    .action((id: number, options: JoinOptions & { raft: string; http: string }) =>
      withBroker(context, options, async (session) => {
        const { raft, http, learner: isLearner = false, wait: waitMs = WAIT_MS } = options;
        const membership = await join(context, session, { id, raft, http, isLearner, waitMs });
        const role = membership.voters.includes(id) ? 'voter' : 'learner';
        report(session, membership, `Node ${id} is a ${role}.`);
      }),
    );
  withExamples(command, ['queen-ts cluster add 4 --raft queen-3:7400 --http queen-3:6632']);
}

function addRemove(parent: Command, context: CliContext): void {
  const command = withYes(brokerCommand(parent, 'remove', 'remove a member'))
    .argument('<id>', 'its node id', parseId)
    .action((id: number, options: JoinOptions) =>
      withBroker(context, options, async (session) => {
        const { members, voters } = await leaderView(session.queen);
        const member = members.find(({ nodeId }) => nodeId === id);
        if (member === undefined) throw new CliError(`node ${id} is not a member`, EXIT.NOTHING);
        const left = voters.filter((voter) => voter !== id).join(', ') || 'none';
        await confirm(
          context,
          options,
          `Remove node ${id} (${member.http})? Voters left: ${left}.`,
        );
        const membership = await session.queen.cluster.remove(id);
        report(session, membership, `Removed node ${id}; stop its process.`);
      }),
    );
  withExamples(command, ['queen-ts cluster remove 4']);
}

function addReplace(parent: Command, context: CliContext): void {
  const command = withYes(brokerCommand(parent, 'replace', 'replace a member that lost its data'))
    .argument('<id>', 'the lost node; start its successor empty with QUEEN_RAFT_JOIN=true', parseId)
    .option('--new-id <id>', "the successor's node id (default: the same)", parseId)
    .option('--raft <host:port>', 'its address for the members (default: the same)', parseAddress)
    .option('--http <host:port>', 'its address for clients (default: the same)', parseAddress)
    .option('--wait <duration>', 'how long to wait for the node (default: 10m)', parseDuration)
    .action((id: number, options: JoinOptions) =>
      withBroker(context, options, (session) => replace(context, session, id, options)),
    );
  withExamples(command, [
    'queen-ts cluster replace 3',
    'queen-ts cluster replace 3 --new-id 4 --raft queen-3:7400 --http queen-3:6632',
  ]);
}

/** The lost voter goes first: while it counts, a further voter would only raise the quorum. */
async function replace(
  context: CliContext,
  session: Session,
  oldId: number,
  options: JoinOptions,
): Promise<void> {
  const { members } = await viewWithNewsOf(session.queen, oldId);
  const { newId: id = oldId, wait: waitMs = WAIT_MS } = options;
  const old = members.find(({ nodeId }) => nodeId === oldId);
  const { raft = old?.raft, http = old?.http } = options;
  if (raft === undefined || http === undefined) {
    throw new CliError(`node ${oldId} is not a member: to add it, pass --raft and --http`);
  }
  const isHealthy = old !== undefined && old.live && !old.identityRefused;
  if (isHealthy && (old.voter || id !== oldId)) {
    const fix = 'to retire it, run `cluster add` for its successor and then `cluster remove`';
    throw new CliError(`node ${oldId} is alive and has its data: ${fix}`, EXIT.NOTHING);
  }
  const successor = { id, raft, http, isLearner: false, waitMs };
  refuseClash(
    members.filter((member) => member !== old),
    successor,
  );
  if (old !== undefined && !isHealthy) {
    await confirm(
      context,
      options,
      `Remove node ${oldId} and add node ${id} at ${raft} in its place?`,
    );
    await session.queen.cluster.remove(oldId);
    session.out.note(`Removed node ${oldId}.`);
  }
  report(session, await join(context, session, successor), `Replaced node ${oldId}.`);
}

/** The broker would refuse this too, but only after the old member is gone. */
function refuseClash(
  others: readonly ClusterMember[],
  { id, raft, http }: { id: number; raft: string; http: string },
): void {
  for (const other of others) {
    const same = [other.nodeId === id, other.raft === raft, other.http === http];
    const isSuccessor = !same.includes(false);
    if (same.includes(true) && !isSuccessor) {
      throw new CliError(`node ${other.nodeId} at ${other.raft} already has that id or address`);
    }
  }
}

function addTransfer(parent: Command, context: CliContext): void {
  const command = brokerCommand(parent, 'transfer', 'hand the leadership to another voter')
    .argument('[id]', 'the new leader (default: the most up-to-date voter)', parseId)
    .action((id: number | undefined, options: ConnectionOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        const { leader } = await queen.admin.transferLeadership(id);
        out.result({ leader }, `Node ${leader} is the leader.`);
      }),
    );
  withExamples(command, ['queen-ts cluster transfer 2']);
}

function addResetClock(parent: Command, context: CliContext): void {
  const description = 'bring time stamps back from a clock that was ahead';
  const question =
    "Set the cluster's clock to the voters' wall clock? Stamps in the future become the present, for good.";
  const command = withYes(brokerCommand(parent, 'reset-clock', description)).action(
    (options: ConnectionOptions & ConfirmOptions) =>
      withBroker(context, options, async ({ queen, out }) => {
        await confirm(context, options, question);
        const reset = await queen.admin.resetClock();
        const sentence =
          reset.movedMs === 0
            ? `The cluster's clock is right: ${reset.after}.`
            : `Set the cluster's clock from ${reset.before} to ${reset.after}.`;
        out.result(reset, sentence);
      }),
  );
  withExamples(command, ['queen-ts cluster reset-clock --yes']);
}

function report({ out }: Session, membership: Membership, sentence: string): void {
  out.result(membership, `${sentence} Voters: ${membership.voters.join(', ')}.`);
}

function parseAddress(text: string): string {
  const port = Number(/^(?:[\w.-]+|\[[\da-f:.]+\]):(\d{1,5})$/i.exec(text)?.[1]);
  if (port >= 1 && port <= 65_535) return text;
  throw new InvalidArgumentError('Use host:port, such as queen-3:7400.');
}
