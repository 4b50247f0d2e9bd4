// Which commands must be sealed on their way to the leader, because they or their outcomes may hold a sealed text of an
// encrypted queue, or the data of an encrypted job. The node that asks may be behind, so what it does not know counts as encrypted.

import { DEFAULT_TENANT, RECEIPT } from '@queen-ts/protocol';
import type { AckCommand, Command, SettleCommand } from '@queen-ts/protocol';
import { Routes } from '../../../state/routing/routes.ts';
import type { RouteCipher } from '../../../state/routing/routes.ts';
import type { State } from '../../../state/state.ts';
import { hasSealedData } from './record.ts';
import { hasCipher, isSecretJob } from './secrets.ts';
import { Jobs } from './state.ts';

/** The cipher for calls between members, if this node has a key. */
export function peerCipher(state: State): RouteCipher | undefined {
  return state.feature(Routes).cipherOf?.(DEFAULT_TENANT);
}

/** False on a node without a key. */
export function mustSealCommand(state: State, command: Command): boolean {
  if (!hasCipher(state)) return false;
  return isSecret(state, command.access?.tenant ?? DEFAULT_TENANT, command);
}

function isSecret(state: State, tenant: string, command: Command): boolean {
  if (command.kind === 'ack' || command.kind === 'settle')
    return isSecretAck(state, tenant, command);
  if (command.kind === 'changeJob')
    return command.action !== 'cancel' && (isSecretId(state, tenant, command.id) ?? true);
  if (command.kind === 'jobEvent') return isSecretId(state, tenant, command.id) ?? true;
  if (command.kind === 'jobHistories')
    return command.writes.some(({ id }) => isSecretId(state, tenant, id) ?? true);
  if (command.kind === 'jobs')
    return command.calls !== undefined && (isSecretId(state, tenant, command.calls.id) ?? true);
  if (command.kind === 'streamCycle' || command.kind === 'trace') {
    if (command.partition === undefined) return false;
    const row = state.partitions.numbers.get(command.partition);
    return row === 0 || state.queueOf(row)?.options.encryptionEnabled !== false;
  }
  if (command.kind !== 'transaction') return false;
  const { acks, settles = [], riders = [] } = command;
  return [...acks, ...settles, ...riders].some((it) => isSecret(state, tenant, it as Command));
}

function isSecretAck(state: State, tenant: string, command: AckCommand | SettleCommand): boolean {
  const { reports, errors, statuses } = command;
  if ((reports ?? errors) === undefined) return false;
  return statuses.some((_, item) => {
    const report = reports?.[item];
    if (!report && !errors?.[item]) return false;
    const row = state.partitions.numbers.get(partitionOfItem(command, item));
    const queue = row === 0 ? undefined : state.queueOf(row);
    if (queue === undefined || queue.options.encryptionEnabled) return true;
    return (
      state.feature(Jobs).places.sealed.has(queue.number) ||
      isSecretId(state, tenant, report?.id ?? '') === true
    );
  });
}

/** The number of the partition that an item of an ack names. */
export function partitionOfItem(command: AckCommand | SettleCommand, item: number): number {
  return command.kind === 'ack'
    ? command.partitions[item]!
    : command.receipts[item * RECEIPT.WIDTH + RECEIPT.PARTITION]!;
}

function isSecretId(state: State, tenant: string, id: string): boolean | undefined {
  const job = state.feature(Jobs).find(tenant, id);
  return job && (hasSealedData(job) || isSecretJob(state, job));
}
