// Checks the command of a key or client token against its grants. A kind of command that is not listed here is refused,
// unless it has the trait `checksOwnGrants`.

import {
  allows,
  checksOwnGrants,
  deniedNeed,
  LOCKS_NAMESPACE,
  needsOfPush,
  RECEIPT,
} from '@queen-ts/protocol';
import type { Command, JobItem, KvOp, Layers, Need, Refused } from '@queen-ts/protocol';
import { hasLostFilter } from '../state/routing/deleted-filters.ts';
import type { State } from '../state/state.ts';
import { chargeWork, WORK } from '../state/work.ts';
import { rowsOfLease } from './pop/leases.ts';

const CLOSED = 'a key or client token cannot do this: use a token with a role';
const FILTER_LOST =
  'a filtered group was deleted, and a key or client token cannot use a plain group in its place: create the filtered group again with a token that has a role';
/** Partition ids are easy to guess, so this must not show the name behind one. */
const NOT_OWN =
  'the caller has no grant for "consume" on the partition and group of a message that it names';

/** Refuses a command unless the layers of its caller allow all of it. */
export function refuseNarrowed(state: State, command: Command): Refused | undefined {
  const { tenant, narrowing } = command.access!;
  const message = new Check(state, tenant, narrowing!.layers).problemOf(command);
  return message === undefined ? undefined : { kind: 'refused', code: 'scope_denied', message };
}

/** Whether a caller may submit a job. */
export function maySubmit(
  narrowing: { readonly layers: Layers } | undefined,
  job: JobItem,
): boolean {
  return narrowing === undefined || needsOfJob(job).every((it) => allows(narrowing.layers, it));
}

class Check {
  readonly #state: State;
  readonly #tenant: string;
  readonly #layers: Layers;

  constructor(state: State, tenant: string, layers: Layers) {
    this.#state = state;
    this.#tenant = tenant;
    this.#layers = layers;
  }

  problemOf(command: Command): string | undefined {
    const layers = this.#layers;
    if (command.kind === 'push') return deniedNeed(layers, needsOfPush(command));
    if (command.kind === 'pop') {
      const { scope, group } = command;
      if (scope.kind === 'labels') return CLOSED;
      const partition = scope.kind === 'partition' ? scope.partition : { prefix: '' };
      return (
        deniedNeed(layers, [
          { kind: 'queue', op: 'consume', name: scope.queue, partition, group },
        ]) ?? this.#problemOfFilter(scope.queue, group)
      );
    }
    if (command.kind === 'kv' || command.kind === 'kvRead') {
      const { ops } = command;
      return ops.some(({ ns }) => ns === LOCKS_NAMESPACE)
        ? CLOSED
        : deniedNeed(layers, ops.flatMap(needsOfKv));
    }
    if (command.kind === 'timers') {
      const needs = command.operations.flatMap((it): Need[] => {
        const write = { kind: 'timers', op: 'write', name: it.queue, key: it.timerKey } as const;
        if (it.op !== 'schedule') return [write];
        return [{ ...write, partition: it.partition }, ...needsOfPriority(it)];
      });
      return deniedNeed(layers, needs);
    }
    if (command.kind === 'jobs') return deniedNeed(layers, command.items.flatMap(needsOfJob));
    if (command.kind === 'unblockJobs')
      return deniedNeed(layers, [{ kind: 'queue', op: 'consume', name: command.queue }]);
    if (checksOwnGrants(command)) return undefined;
    if (command.kind !== 'transaction') return this.#problemOfSettling(command);
    const { acks, settles = [], push, riders = [], requiredReceipts } = command;
    for (const part of [...acks, ...settles, push, ...(riders as readonly Command[])]) {
      const problem = part && this.problemOf(part);
      if (problem !== undefined) return problem;
    }
    return requiredReceipts === undefined || this.#ownsReceipts(requiredReceipts)
      ? undefined
      : NOT_OWN;
  }

  /** A pop must get around its filter neither through a plain group, nor by the name of another group's hidden queue. */
  #problemOfFilter(name: string, group: string): string | undefined {
    const tenant = this.#tenant;
    if (this.#state.tenants.queuesOf(tenant).get(name)?.isHidden === true) return CLOSED;
    return hasLostFilter(this.#state, { tenant, name }, group) ? FILTER_LOST : undefined;
  }

  #problemOfSettling(command: Command): string | undefined {
    const { numbers } = this.#state.partitions;
    let isOwn: boolean;
    if (command.kind === 'ack') {
      const partitions = [...new Set<number>(command.partitions)];
      isOwn = partitions.every((it) => this.#mayConsume(numbers.get(it), command.group));
    } else if (command.kind === 'settle' || command.kind === 'renew') {
      isOwn = this.#ownsReceipts(command.receipts);
    } else if (command.kind === 'ackLeases')
      isOwn = command.leases.every((it) => this.#ownsLease(it));
    else if (command.kind === 'extend') isOwn = this.#ownsLease(command);
    else return CLOSED;
    return isOwn ? undefined : NOT_OWN;
  }

  #ownsLease({
    leaseId,
  }: {
    readonly leaseId: Parameters<typeof rowsOfLease>[1] | undefined;
  }): boolean {
    if (leaseId === undefined) return true;
    const { cursors, groups } = this.#state;
    return rowsOfLease(this.#state, leaseId).every((row) =>
      this.#mayConsume(
        cursors.index.partitionOf(row),
        groups.get(cursors.index.groupOf(row))?.name,
      ),
    );
  }

  #ownsReceipts(receipts: Float64Array): boolean {
    const { groups, partitions } = this.#state;
    for (let at = 0; at < receipts.length; at += RECEIPT.WIDTH) {
      const row = partitions.numbers.get(receipts[at + RECEIPT.PARTITION]!);
      if (!this.#mayConsume(row, groups.get(receipts[at + RECEIPT.GROUP]!)?.name)) return false;
    }
    return true;
  }

  /** True also for a partition that the tenant does not have: the planner reports that. */
  #mayConsume(row: number, group: string | undefined): boolean {
    const queue = row === 0 ? undefined : this.#state.queueOf(row);
    if (queue?.tenant !== this.#tenant) return true;
    chargeWork(this.#state, WORK.ROW);
    const partition = this.#state.partitions.names.nameText(row);
    return allows(this.#layers, {
      kind: 'queue',
      op: 'consume',
      name: queue.name,
      partition,
      group,
    });
  }
}

/** A delay needs the same grant as that of a push. */
function needsOfJob(job: JobItem): Need[] {
  const { queue: name, partition, delayUs } = job;
  const needs: Need[] = [
    { kind: 'queue', op: 'produce', name, partition },
    ...needsOfPriority(job),
  ];
  return delayUs === 0 ? needs : [...needs, { kind: 'timers', op: 'write', name, partition }];
}

function needsOfPriority(item: Pick<JobItem, 'queue' | 'partition' | 'priority'>): Need[] {
  const { queue: name, partition, priority } = item;
  return priority ? [{ kind: 'queue', op: 'prioritize', name, partition }] : [];
}

function needsOfKv(op: KvOp): Need[] {
  const read = { kind: 'kv', op: 'read', name: op.ns } as const;
  if (op.op === 'getMany') return [read, ...op.keys.map((key) => ({ ...read, key }))];
  if ('prefix' in op) return [{ ...read, key: { prefix: op.prefix } }];
  return [{ ...read, op: op.op === 'get' || op.op === 'check' ? 'read' : 'write', key: op.key }];
}
