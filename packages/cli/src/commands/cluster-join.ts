// Brings a node into the cluster: as a learner once it responds, and as a voter once it has caught up.

import { QueenError } from '@queen-ts/client';
import type { Membership, Queen } from '@queen-ts/client';
import { setTimeout as delay } from 'node:timers/promises';
import type { Session } from '../conventions/connection.ts';
import { CliError, EXIT } from '../conventions/exit.ts';
import { pause } from '../conventions/pause.ts';
import { Progress } from '../conventions/progress.ts';
import type { CliContext } from '../host.ts';

const RETRY_MS = 500;

/** Refusals that time may cure. */
const PASSING = new Set([
  'learner_unreachable',
  'learner_behind',
  'in_flight',
  'leader_changed',
  'membership_changed',
]);

/** A node that is to join. */
export interface Joiner {
  readonly id: number;
  readonly raft: string;
  readonly http: string;
  /** Whether it stays a learner. */
  readonly isLearner: boolean;
  readonly waitMs: number;
}

/** The membership as the leader sees it. Only the leader knows which members are alive. */
export async function leaderView(queen: Queen): Promise<Membership> {
  const membership = await queen.cluster.membership();
  if (membership.source === 'leader') return membership;
  const fix =
    'name a healthy member with --url. Without a majority the members cannot change: `queen-ts doctor` says what to do';
  throw new CliError(`this node reaches no leader: ${fix}`, EXIT.BROKER);
}

/** A member counts as live for a few seconds after its end. This waits until it has responded again, or those have passed. */
export async function viewWithNewsOf(queen: Queen, id: number): Promise<Membership> {
  for (const startMs = performance.now(); ; await delay(RETRY_MS)) {
    const waitedMs = performance.now() - startMs;
    const view = await leaderView(queen);
    const member = view.members.find(({ nodeId }) => nodeId === id);
    if (member?.live !== true || member.identityRefused) return view;
    // The leader counts that time in ticks.
    if (member.lastAckMs! + RETRY_MS / 2 < waitedMs) return view;
  }
}

/** Takes the steps that are left. If it gives up, it names the command that goes on from there. */
export async function join(
  context: CliContext,
  { queen, out }: Session,
  { id, raft, http, isLearner, waitMs }: Joiner,
): Promise<Membership> {
  const deadlineMs = performance.now() + waitMs;
  const signal = context.interrupts();
  const progress = new Progress(context);
  const persist = async (step: () => Promise<Membership>): Promise<Membership> => {
    for (let reported = ''; !signal.aborted; await pause(RETRY_MS, signal)) {
      try {
        return await step();
      } catch (error) {
        if (!(error instanceof QueenError) || !PASSING.has(error.code)) throw error;
        if (performance.now() >= deadlineMs) {
          throw new CliError(`gave up waiting: ${error.message}`, EXIT.BROKER);
        }
        progress.clear();
        if (error.code === reported) progress.update(error.message);
        else out.note(`Waiting: ${error.message}`);
        reported = error.code;
      }
    }
    throw new CliError('interrupted', EXIT.INTERRUPTED);
  };
  try {
    const membership = await persist(() => addLearner(queen, { id, raft, http }));
    if (isLearner || membership.voters.includes(id)) return membership;
    progress.clear();
    out.note(`Added node ${id} as a learner.`);
    return await persist(() => queen.cluster.promote(id));
  } catch (error) {
    progress.clear();
    if (!(error instanceof QueenError) || error.retryable) {
      const learner = isLearner ? ' --learner' : '';
      out.note(`To go on, run: queen-ts cluster add ${id} --raft ${raft} --http ${http}${learner}`);
    }
    throw error;
  } finally {
    progress.clear();
  }
}

async function addLearner(
  queen: Queen,
  node: Pick<Joiner, 'id' | 'raft' | 'http'>,
): Promise<Membership> {
  try {
    return await queen.cluster.addLearner(node);
  } catch (error) {
    if (error instanceof QueenError && error.code === 'already_voter') return leaderView(queen);
    throw error;
  }
}
