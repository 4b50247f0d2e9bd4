// What the scripts of the mixed workload share: names, what is committed, and the ways to make a request. A script is a
// generator that yields its requests, so the same one runs against an engine (test/model) and a simulated cluster.

import { UuidMinter } from '@queen-ts/base';
import type { EngineView, Read } from '@queen-ts/engine';
import { pushCommand } from '@queen-ts/engine/testing';
import type { PushItem } from '@queen-ts/engine/testing';
import { BrokerError, SEALING } from '@queen-ts/protocol';
import type {
  Access,
  Calendar,
  Command,
  Outcome,
  PayloadReader,
  PushCommand,
  QueuePutEffect,
} from '@queen-ts/protocol';
import type { HandoutFacts } from '../facts/handouts.ts';
import { MIXED_PREFIX } from '../facts/ledger.ts';
import type { Ledger, PartitionFacts } from '../facts/ledger.ts';
import type { FLOW_EVENTS } from '../flows/workload.ts';
import type { Dice } from '../world/dice.ts';
import type { MixedChecks } from './checks.ts';

/** The workload has a tenant of its own, so that its quotas and deletions leave other clients alone. */
export const TENANT = 'mixed';
const ADMIN: Access = { tenant: TENANT };

/** Producers push to the sources. The readers usually read other queues. */
export const SOURCES = ['a', 'b'].map((name) => MIXED_PREFIX + name);
export const READERS = ['r', 's'].map((name) => MIXED_PREFIX + name);
export const QUEUES = [...SOURCES, ...READERS];

/** Each subject has a narrowed token for the partition of its name. Only `eve` tries to reach beyond it. */
export const SUBJECTS = ['bob', 'eve'] as const;
export const ENTITIES = [...SUBJECTS, 'kim'];

/** These partitions share their transaction ids. */
export const DEFAULTS = ['Default', 'Default.priority-1', 'Default.priority-9'];

/**
 * `work` must get every message, and `some` every match of its filter. The subjects share `web`. Only `ops` is
 * moved, skipped and switched to pop mode.
 */
export const GROUP = { work: 'work', some: 'some', web: 'web', ops: 'ops' } as const;

/** The result of the job with a value. Every third is too long for its record. */
export function resultOf(value: number): string {
  return value % 3 === 0 ? `${value}.${'0'.repeat(80)}` : String(value);
}

/** Whether a job has yet to end. The checks do not ask the engine's function of this name. */
export function isOpenState(state: string): boolean {
  return state === 'waiting' || state === 'running';
}

/** The error text of a `dlq` ack. */
export const REJECTED = 'rejected';

/** What a script may use of the node that responds. */
export interface Responder {
  readonly payloads: PayloadReader;
  readonly calendar: Calendar;
}

/** A command or a read. `open` runs on the node, and its result replaces the response. */
export type Request = (
  | { readonly command: Command }
  | { readonly read: (view: EngineView) => Read<unknown>; readonly from: 'node' | 'leader' }
) & { readonly open?: ((response: never, node: Responder) => unknown) | undefined };

/** It is resumed with each response, or with undefined if that was lost. */
export type Script<T = void> = Generator<Request, T, unknown>;

/** What runs the scripts. */
export interface Host {
  readonly ledger: Ledger;
  readonly handouts: HandoutFacts;
  readonly dice: Dice;
  hashKey(): Uint32Array;
  /** The date, as clients know it. */
  nowUs(): number;
  count(event: MixedEvent | 'budgetFilled'): void;
  violate(property: string, message: string): void;
}

/** The scripts of one run. */
export interface Workload {
  /** It sees each effect before the ledger does, and is told when the ledger has taken in an entry. */
  readonly checks?: Pick<MixedChecks, 'effect' | 'taken'>;
  /** What keeps the run from ending, if anything does. */
  readonly unfinished: string | undefined;
  /** The script of a client that is free. */
  next(): Script;
  /** Works off one round of what is left. Repeat it until nothing is {@link unfinished}. */
  finish(liftsLimits: boolean): Script;
}

/** What must happen in some run, because a workload that does nothing violates nothing either. */
export const MIXED_EVENTS = [
  'conditionMet',
  'conditionRepeated',
  'conditionFailed',
  'mixedLinkStored',
  'mixedFencePassed',
  'mixedFenceStopped',
  'mixedGrantUsed',
  'mixedGrantDenied',
  'mixedWatchDelivered',
  'mixedErased',
  'matchCopied',
  'historyCopied',
  'routeStalled',
  'completedRemoved',
  'pausedOnFailure',
  'jobCompleted',
  'jobReleased',
  'jobForced',
  'jobsRemoved',
  'jobLongResultRead',
  'jobKeyShared',
  'jobResumed',
  'jobRetried',
  'jobChildShared',
  'poolKeyFilled',
] as const;
export type MixedEvent = (typeof MIXED_EVENTS | typeof FLOW_EVENTS)[number];

/** The state of one run's clients. */
export class Scene {
  readonly host: Host;
  readonly dice: Dice;
  /** By queue, how many requests that remove its messages are open or have an unknown outcome. */
  readonly removals = new Map<string, number>();
  /** By partition and offset, the messages for which an ack without a lease was sent. */
  readonly leaselessAcks = new Set<string>();
  /** By the serial of a job that is not erased, the partitions from which a copy of it was delivered. */
  readonly deliveredCopies = new Map<number, number[]>();
  /** By lease, partition and offset, the jobs that were cancelled when the lease began. */
  readonly leftOut = new Set<string>();
  /** By partition and offset, the id of the job that was ever there. */
  readonly jobPlaces = new Map<string, string>();
  /** By transaction id, the lease that the push of a message has required. */
  readonly fences = new Map<string, string>();
  /** The leases of suspects that were said to have expiries left, with their queue's options before the pop. */
  readonly spared = new Map<string, object | undefined>();
  /** By name, the id that a queue had when an operator last changed it. */
  readonly seenIds = new Map<string, string | undefined>();
  readonly #ids: UuidMinter;
  #value: number;

  /** @param firstValue starts the values of its messages. Other clients count from 1. */
  constructor(host: Host, firstValue = 1_000_000) {
    this.#value = firstValue;
    this.host = host;
    this.dice = host.dice;
    const now = (): number => host.nowUs();
    this.#ids = new UuidMinter({ wallUs: now, monotonicUs: now }, host.dice);
  }

  mint(count = 1) {
    return this.#ids.mint(count);
  }

  /** Most requests name the first source, so that features meet. */
  source(): string {
    return SOURCES[this.dice.chance(0.7) ? 0 : 1]!;
  }

  queue(): string {
    return this.dice.chance(0.6) ? this.source() : this.dice.pick(READERS);
  }

  entity(): string {
    return this.dice.pick(ENTITIES);
  }

  /** The last effect that has created or changed a live queue. */
  liveQueue(name: string): QueuePutEffect | undefined {
    return this.host.ledger.liveQueues.find((it) => it.name === name);
  }

  /** The live partition of a name. */
  partition(queue: string, name: string): PartitionFacts | undefined {
    return this.host.ledger.partitionsOf(queue).find((it) => it.name === name && !it.isRemoved);
  }

  /**
   * A new message. Its payload is `[value, filling, class, owner, offset]`: filters test the class, `partitionBy` reads
   * the owner, and a conditional append notes the offset that the message must get.
   */
  item(queue: string, partition: string, offset?: number): PushItem & { readonly id: string } {
    this.#value += 1;
    const filling = 'x'.repeat(this.dice.pick([0, 0, 20, 200]));
    const data = [this.#value, filling, this.dice.below(3), this.entity(), offset ?? null];
    return { queue, partition, id: `x${this.#value}`, data };
  }

  /** Nodes have no key, so the push waives the encryption that a queue may ask for. */
  push(items: readonly PushItem[]): PushCommand {
    const ids = { idBase: this.mint(2 * items.length), hashKey: this.host.hashKey() };
    const command = pushCommand(items, ids);
    return { ...command, sealings: Uint8Array.from(command.queues, () => SEALING.WAIVED) };
  }
}

/** Submits a command as a caller of the tenant. With `null`, it is cluster-wide. */
export function* submit(
  command: Command,
  access: Access | null = ADMIN,
): Script<Outcome | undefined> {
  return (yield { command: access ? { ...command, access } : command }) as Outcome | undefined;
}

/** Submits a cluster-wide command until it has an outcome. */
export function* insist(command: Command): Script {
  while ((yield* submit(command, null))?.kind !== command.kind);
}

/** Reads as a caller. A refusal gives `{ denied }` with its code. */
export function* read<T, U = T>(
  query: (view: EngineView) => Read<T>,
  how: {
    readonly access?: Access;
    readonly from?: 'node' | 'leader';
    readonly open?: (result: T, node: Responder) => U;
  } = {},
): Script<{ readonly result?: U; readonly denied?: string } | undefined> {
  const { access = ADMIN, from = 'leader', open } = how;
  function* guarded(view: EngineView): Read<{ result?: T; denied?: string }> {
    try {
      return { result: yield* query(view.as(access)) };
    } catch (error) {
      if (error instanceof BrokerError && error.code === 'scope_denied')
        return { denied: error.code };
      throw error;
    }
  }
  const opened =
    open &&
    ((it: { result: T; denied?: string }, node: Responder) =>
      it.denied ? it : { result: open(it.result, node) });
  return (yield { read: guarded, from, open: opened }) as { result?: U } | undefined;
}

/** Submits a command that removes messages of these queues, which retention's check must then not judge. */
export function* remove(
  { removals }: Scene,
  queues: readonly string[],
  command: Command,
): Script<Outcome | undefined> {
  for (const queue of queues) removals.set(queue, (removals.get(queue) ?? 0) + 1);
  const outcome = yield* submit(command);
  if (outcome === undefined) return undefined;
  for (const queue of queues) removals.set(queue, removals.get(queue)! - 1);
  return outcome;
}
