// Runs scripts against the cluster.

import type { NodeBroker } from '@queen-ts/cluster';
import type { HandoutFacts } from '../facts/handouts.ts';
import type { Ledger } from '../facts/ledger.ts';
import type { Host, Request, Script } from '../mixed/scene.ts';
import type { Cluster } from '../nodes/cluster.ts';
import { EPOCH_US } from '../nodes/node-clock.ts';
import type { Dice } from '../world/dice.ts';
import type { IncidentKind } from '../world/world.ts';
import { ClientPort } from './port.ts';

/** The pause after a lost response. */
const PAUSE_US = 20_000;

/** The host of one workload's scripts. */
export class ScriptRunner implements Host {
  readonly ledger: Ledger;
  readonly handouts: HandoutFacts;
  readonly dice: Dice;
  readonly #cluster: Cluster;
  readonly #port: ClientPort;

  /** @param stream chooses the dice. */
  constructor(cluster: Cluster, stream: number) {
    this.ledger = cluster.observer.ledger;
    this.handouts = cluster.observer.handouts;
    this.dice = cluster.world.dice(stream);
    this.#cluster = cluster;
    this.#port = new ClientPort(cluster, this.dice);
  }

  hashKey(): Uint32Array {
    return this.#cluster.observer.committed.engine.identity!.hashKey;
  }

  nowUs(): number {
    const { profile, time } = this.#cluster.world;
    return EPOCH_US + (profile.lateUs ?? 0) + time.nowUs;
  }

  count(event: IncidentKind): void {
    this.#cluster.world.count(event);
  }

  violate(property: string, message: string): void {
    this.#cluster.world.violate(property, message);
  }

  /** Runs a script to its end. */
  run(script: Script, done: () => void, response?: unknown): void {
    const next = script.next(response);
    if (next.done === true) return done();
    const request = next.value;
    const { nodes, world, leader, observer } = this.#cluster;
    const isAnyNode = 'read' in request && this.dice.chance(0.5);
    const { commands, committed } = observer;
    const ended = 'command' in request && commands.sent(request.command, committed.lastIndex);
    let opened: unknown;
    this.#port.send({
      nodeId: ((!isAnyNode && leader) || this.dice.pick(nodes)).id,
      waitUs: world.isPeaceful ? 5_000_000 : 2000 * world.profile.electionMs,
      submit: (broker, deadlineUs) => send(broker, request, deadlineUs),
      answered: ({ broker }, result) => {
        if (ended) ended(committed.lastIndex);
        opened = request.open ? request.open(result as never, broker!) : result;
        world.trace.add(() =>
          'command' in request ? `mixed ${JSON.stringify(result).slice(0, 200)}` : 'mixed read',
        );
      },
      done: (result) => {
        if (result !== undefined) this.run(script, done, opened);
        else this.after(PAUSE_US, () => this.run(script, done));
      },
    });
  }

  after(us: number, run: () => void): void {
    this.#cluster.world.time.after(us, 'client', 0, run);
  }
}

function send(broker: NodeBroker, request: Request, deadlineUs: number): Promise<unknown> {
  if ('read' in request) return broker.read(request.read, { from: request.from, deadlineUs });
  const { command } = request;
  return command.kind === 'pop'
    ? broker.pop(command, { deadlineUs, wait: false, signal: new AbortController().signal })
    : broker.submit(command, { deadlineUs });
}
