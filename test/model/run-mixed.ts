// Runs the simulator's mixed workload against engines alone, which is many times faster. The steps of all open commands
// interleave, between failovers, checkpoints and the leader's background work.

import { completed } from '@queen-ts/engine';
import type { EngineLimits } from '@queen-ts/engine';
import { History } from '@queen-ts/engine/testing';
import { growsDisk, nextStep } from '@queen-ts/protocol';
import type { Command } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { HandoutFacts } from '../simulation/facts/handouts.ts';
import { Ledger } from '../simulation/facts/ledger.ts';
import { GivingUp } from '../simulation/invariants/giving-up.ts';
import type { Host, Request, Script, Workload } from '../simulation/mixed/scene.ts';
import { MixedWorkload, PROGRESS } from '../simulation/mixed/workload.ts';
import { replaceMethod } from '../simulation/mutants/mutant.ts';
import { Dice } from '../simulation/world/dice.ts';
import { HASH_KEY, Replicas, START_US } from './replicas.ts';

const CLIENTS = 3;

/** The time in which everything must be finished, and the pause between two rounds of that. */
const FINISH_US = 120_000_000;
const ROUND_US = 200_000;

/** A script that waits for the response to its request. */
interface Client {
  readonly script: Script;
  readonly request: Request;
  /** The next step of its command. */
  step?: Command | undefined;
}

/** One run. It throws at the first violation. */
export class MixedRun implements Host {
  readonly ledger = new Ledger();
  readonly handouts = new HandoutFacts();
  readonly dice: Dice;
  readonly events = new Set<string>();
  readonly #trace: unknown[][] = [];
  readonly #seed: number;
  readonly #replicas: Replicas;
  readonly #workload: Workload;
  readonly #givingUp = new GivingUp(this);
  #clients: Client[] = [];
  #nowUs = START_US;
  #isDiskFull = false;

  constructor(
    seed: number,
    workloadOf = (host: Host): Workload =>
      new MixedWorkload(host, { hasPool: seed % 3 === 0, hasCalls: seed % 4 === 1 }),
    limits: Partial<EngineLimits> = {},
  ) {
    this.#seed = seed;
    this.dice = new Dice(seed, 1);
    const small: Partial<EngineLimits> = {
      stepRowsMax: 1,
      commandBytesMax: 8000,
      // A command must have room for its dead letters, each of which costs at least 4,096 of these.
      deadLetterBytesMax: 8 * 4096,
      scanBytesMax: 16,
      stretchShare: 1 / 16_384,
    };
    this.#replicas = new Replicas({ ...(this.dice.chance(0.5) && small), ...limits });
    this.#replicas.compareEvery = 32;
    this.#workload = workloadOf(this);
  }

  hashKey(): Uint32Array {
    return HASH_KEY;
  }

  clusterVersion(): number {
    return this.#replicas.leader.clusterVersion;
  }

  nowUs(): number {
    return this.#nowUs;
  }

  count(event: string): void {
    this.events.add(event);
  }

  violate(property: string, message: string): never {
    const trace = this.#trace
      .slice(-Number(process.env['MODEL_TRACE_LINES'] ?? 30))
      .map((line) => line.map(describe).join(' → '))
      .join('\n');
    throw new Error(`seed ${this.#seed} violates: ${property}\n  ${message}\n${trace}`);
  }

  run(cycles: number): void {
    // These engines have no message store, whose reads each stretch of history waits for on a node.
    const waits = new WeakMap<History, number>();
    const waitCount = this.dice.pick([0, 3, 10]);
    const restore = replaceMethod(
      History.prototype,
      'step',
      (step) =>
        function (this: History, blocksMax) {
          waits.set(this, (waits.get(this) ?? 0) + 1);
          return waits.get(this)! > waitCount && step.call(this, blocksMax);
        },
    );
    try {
      this.#play(cycles);
      this.#finish();
    } finally {
      restore();
    }
  }

  #play(cycles: number): void {
    const { dice } = this;
    for (let i = 0; i < cycles; i += 1) {
      while (this.#clients.length < CLIENTS) this.#resume(this.#workload.next(), undefined);
      if (dice.chance(0.02)) this.#failOver();
      if (dice.chance(0.02)) this.#replicas.checkpoint();
      if (dice.chance(this.#isDiskFull ? 0.2 : 0.005)) this.#isDiskFull = !this.#isDiskFull;
      this.#turn(dice.chance(0.05) ? 1_000_000 : dice.pick([1000, 20_000]));
    }
  }

  #finish(): void {
    this.#isDiskFull = false;
    const endUs = this.#nowUs + FINISH_US;
    for (let round = 0; ; round += 1) {
      while (this.#clients.length > 0) this.#turn(1000);
      const { unfinished } = this.#workload;
      if (round > 0 && unfinished === undefined) break;
      if (this.#nowUs > endUs) this.violate(PROGRESS, unfinished!);
      this.#resume(this.#workload.finish(round === 0), undefined);
      this.#turn(ROUND_US);
      // A leader wakes for its deadlines.
      for (
        let i = 0;
        i < 200 && this.#replicas.leader.nextDeadlineUs() <= this.#nowUs + 1000;
        i += 1
      )
        this.#turn(1000);
    }
    this.#replicas.finish();
  }

  #resume(script: Script, response: unknown): void {
    const next = script.next(response);
    if (next.done !== true) this.#clients.push({ script, request: next.value });
  }

  /** A new leader starts long commands again. */
  #failOver(): void {
    this.#replicas.failOver();
    for (const client of this.#clients) client.step = undefined;
  }

  /** Runs one cycle with a step of some commands, and then the reads. */
  #turn(us: number): void {
    const { dice } = this;
    const { leader, payloads } = this.#replicas;
    const chosen = this.#clients.filter(() => dice.chance(0.6));
    const responses = new Map<Client, unknown>();
    this.#nowUs += us;
    this.#replicas.open(this.#nowUs, this.#isDiskFull);
    const isFenced = leader.site.fence !== undefined;
    leader.advanceTo(this.#nowUs);
    if (!isFenced) leader.planDue();
    for (const client of chosen) {
      if (!('command' in client.request)) continue;
      const command = client.step ?? client.request.command;
      const isRefused = isFenced
        ? command.kind !== 'setFence'
        : this.#isDiskFull && growsDisk(command);
      const outcome = isRefused ? undefined : leader.plan(command);
      this.#trace.push([command, outcome]);
      client.step = outcome && nextStep(command, outcome);
      if (client.step === undefined) responses.set(client, outcome);
    }
    if (!isFenced) this.#background();
    this.#commit();
    for (const client of chosen) {
      if ('read' in client.request)
        responses.set(client, completed(client.request.read(leader.view(this.#nowUs))));
    }
    this.#clients = this.#clients.filter((it) => !responses.has(it));
    for (const [{ script, request }, response] of responses) {
      const { open } = request;
      const node = { payloads, calendar: leader.calendar };
      this.#resume(script, open && response ? open(response as never, node) : response);
    }
  }

  #background(): void {
    const { dice } = this;
    const { leader } = this.#replicas;
    const budget = dice.pick([1, 100]);
    if (dice.chance(0.7)) leader.planRoutes();
    if (dice.chance(0.3)) leader.planRetention(budget);
    if (dice.chance(0.3)) leader.planSweep();
    if (dice.chance(0.3)) leader.planHousekeeping(budget);
    if (dice.chance(0.05)) leader.planCleanup({ budget, idleUs: 2_000_000 });
    if (dice.chance(0.05)) leader.planTopicCleanup(dice.pick(['lanes', 'keys'] as const), budget);
  }

  #commit(): void {
    const parts = this.#replicas.close();
    if (parts === undefined) return;
    const entry = { ...parts, type: 'command', term: 1 } as Entry;
    this.#trace.push([`entry ${entry.index} at ${(this.#nowUs - START_US) / 1e6} s`]);
    this.ledger.take(entry, (effect, at) => {
      this.#trace.push(['effect', effect]);
      this.#workload.checks?.effect(effect, at, entry);
      const problem = this.#givingUp.effect(effect, at, entry);
      if (problem !== undefined) this.violate(this.#givingUp.name, problem);
      this.handouts.take(effect);
    });
    this.#workload.checks?.taken();
  }
}

/** A command, outcome or effect without its columns. */
function describe(value: unknown): string {
  const isShown = (key: string, it: unknown): boolean =>
    !ArrayBuffer.isView(it) && key !== 'layers' && key !== 'grants';
  return (JSON.stringify(value, (key, it) => (isShown(key, it) ? it : undefined)) ?? 'lost').slice(
    0,
    400,
  );
}
