// One site as clients and the other site reach it. Requests are promises here, because the code of the standby awaits them.

import type { NodeBroker } from '@queen-ts/cluster';
import { BrokerError } from '@queen-ts/protocol';
import type { Command } from '@queen-ts/protocol';
import { linkStatusOf } from '@queen-ts/server';
import { ClientPort, isRetryable } from '../clients/port.ts';
import type { Cluster } from '../nodes/cluster.ts';
import type { Process } from '../nodes/process.ts';
import type { Dice } from '../world/dice.ts';

/** A request or its response was lost. */
export class Silence extends Error {}

export type Serve<T> = (broker: NodeBroker, deadlineUs: number, process: Process) => Promise<T>;

export class Site {
  readonly cluster: Cluster;
  readonly dice: Dice;
  readonly #port: ClientPort;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.dice = cluster.world.dice(2100);
    this.#port = new ClientPort(cluster, this.dice);
  }

  get anyId(): number {
    return this.dice.pick(this.cluster.nodes).id;
  }

  /** Nodes do not forward requests here, so writes go to the leader. */
  get leaderId(): number {
    return this.cluster.leader?.id ?? this.anyId;
  }

  pause(delayUs: number): Promise<void> {
    return new Promise((resolve) => this.cluster.world.time.after(delayUs, 'client', 0, resolve));
  }

  /** Rejects with the node's BrokerError, or with {@link Silence}. */
  ask<T>(nodeId: number, waitUs: number, serve: Serve<T>): Promise<T> {
    const { nodes, world } = this.cluster;
    return new Promise((resolve, reject) => {
      this.#port.send<() => void>({
        nodeId,
        waitUs,
        submit: async (broker, deadlineUs) => {
          const process = nodes[nodeId - 1]!.process!;
          try {
            const value = await serve(broker, deadlineUs, process);
            return () => resolve(value);
          } catch (error) {
            if (process.storageError !== undefined || isRetryable(error)) throw error;
            if (error instanceof BrokerError) return () => reject(error);
            world.violate('requests fail for a reason', (error as Error).stack!);
            throw error;
          }
        },
        answered: () => {},
        done: (settle) => (settle === undefined ? reject(new Silence()) : settle()),
      });
    });
  }
}

export function linkOf({ broker, host, standby }: Process) {
  return linkStatusOf({ broker: broker!, clock: host.clock, standby });
}

/** Submits a command, and throws its refusal. */
export async function submit(broker: NodeBroker, deadlineUs: number, command: Command) {
  const outcome = await broker.submit(command, { deadlineUs });
  if (outcome.kind === 'refused') throw new BrokerError(outcome.code, outcome.message);
}

/** For the `catch` of a request that may fail. */
export function tolerate(error: unknown): undefined {
  if (!(error instanceof Silence || error instanceof BrokerError)) throw error;
}
