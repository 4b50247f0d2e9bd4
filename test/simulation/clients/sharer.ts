// A worker of a group in pop mode: takes messages of a queue that others fill, settles them by their receipts
// in any order, forgets some, and repeats what may have been lost.

import { UuidMinter } from '@queen-ts/base';
import { popCommand } from '@queen-ts/engine/testing';
import { ACK_STATUS, CONSUMPTION, ID_WORDS, RECEIPT, SETTLED_AS } from '@queen-ts/protocol';
import type {
  Outcome,
  PopOutcome,
  RenewCommand,
  SettleCommand,
  SetModeCommand,
} from '@queen-ts/protocol';
import type { Cluster } from '../nodes/cluster.ts';
import type { Dice } from '../world/dice.ts';
import { ClientPort } from './port.ts';

const GROUP = 'shared';

/** Small, so that the bounds are met. */
const SHARED_OPTIONS = {
  invisibleMs: 2000,
  maxInFlight: 12,
  maxUnsettled: 20,
  maxDeliveries: 5,
  backoffMs: [0, 500],
} as const;

const THINK_US = 40_000;
const BATCH_MAX = 8;
const HELD_MAX = 24;

/** Share of receipts that are never used, and of those that are used twice. */
const FORGET_RATE = 0.1;
const REPEAT_RATE = 0.1;

/** Share of settlings that renew a receipt instead. */
const RENEW_RATE = 0.1;

const STATUSES = [
  [ACK_STATUS.COMPLETED, 10],
  [ACK_STATUS.FAILED, 1],
  [ACK_STATUS.RETRY, 1],
  [ACK_STATUS.DLQ, 0.3],
] as const;

/** One worker. */
export class Sharer {
  readonly #cluster: Cluster;
  readonly #dice: Dice;
  readonly #ids: UuidMinter;
  readonly #port: ClientPort;
  #receipts: (readonly number[])[] = [];
  #isOver = false;

  constructor(cluster: Cluster, number: number) {
    this.#cluster = cluster;
    this.#dice = cluster.world.dice(900 + number);
    const { time } = cluster.world;
    const clock = { wallUs: () => time.nowUs, monotonicUs: () => time.nowUs };
    this.#ids = new UuidMinter(clock, this.#dice);
    this.#port = new ClientPort(cluster, this.#dice);
  }

  start(): void {
    this.#think();
  }

  /** Takes nothing any more. */
  stop(): void {
    this.#isOver = true;
  }

  #think(): void {
    if (this.#isOver) return;
    const pauseUs = this.#dice.between(1, 2 * THINK_US);
    this.#cluster.world.time.after(pauseUs, 'client', 0, () => this.#act());
  }

  #act(): void {
    if (this.#isOver || !this.#cluster.isFounded) return this.#think();
    const isShared = this.#cluster.observer.handouts.isShared(GROUP);
    if (!isShared) this.#setMode();
    else if (this.#receipts.length > 0 && this.#dice.chance(0.6)) this.#settle();
    else this.#pop();
  }

  #setMode(): void {
    // Under a small limit of the node, only its share bounds the waiting messages of a partition.
    const hasSmallLimit =
      this.#cluster.world.profile.engineLimits.handoutsMax < SHARED_OPTIONS.maxUnsettled;
    const command: SetModeCommand = {
      kind: 'setMode',
      queue: this.#cluster.world.name('q', 1),
      group: GROUP,
      mode: CONSUMPTION.POP,
      options: hasSmallLimit ? { ...SHARED_OPTIONS, maxUnsettled: null } : SHARED_OPTIONS,
      replacesOptions: true,
      inFlight: 'refuse',
      drainTimeoutMs: 0,
      expectedVersion: undefined,
      isDryRun: false,
      secret: new Uint8Array(32),
    };
    this.#send(command, () => {});
  }

  #pop(): void {
    const batch = this.#dice.between(1, BATCH_MAX);
    const fields = { queue: this.#cluster.world.name('q', 1), group: GROUP, batch, partitions: 0 };
    const command = popCommand(fields, this.#ids.mint(1));
    this.#send(command, (outcome) => {
      if (outcome?.kind !== 'pop') return;
      const receipts = receiptsOf(outcome).filter(() => !this.#dice.chance(FORGET_RATE));
      this.#receipts = [...this.#receipts, ...receipts].slice(-HELD_MAX);
    });
  }

  #settle(): void {
    const count = this.#dice.between(1, this.#receipts.length);
    const receipts = Array.from({ length: count }, () => this.#dice.pick(this.#receipts));
    if (this.#dice.chance(RENEW_RATE)) return this.#renew(receipts[0]!);
    const command: SettleCommand = {
      kind: 'settle',
      group: GROUP,
      itemCount: count,
      receipts: Float64Array.from(receipts.flat()),
      partitions: new Uint32Array(count),
      txnHashes: new Uint32Array(count * ID_WORDS),
      txnUuids: new Uint32Array(count * ID_WORDS),
      statuses: Uint8Array.from(receipts, () => this.#dice.weighted(STATUSES)),
      delaysMs: new Float64Array(count).fill(-1),
      errors: undefined,
    };
    this.#send(command, (outcome) => {
      if (outcome === undefined || this.#dice.chance(REPEAT_RATE)) return;
      this.#receipts = this.#receipts.filter((receipt) => !receipts.includes(receipt));
    });
  }

  /** The old receipt stays, and may have been replaced. */
  #renew(receipt: readonly number[]): void {
    const windowsMs = Float64Array.of(this.#dice.between(100, 2000));
    const receipts = Float64Array.from(receipt);
    this.#send(
      { kind: 'renew', itemCount: 1, receipts, windowsMs, isExtension: this.#dice.chance(0.5) },
      () => {},
    );
  }

  #send(
    command: RenewCommand | SettleCommand | SetModeCommand | ReturnType<typeof popCommand>,
    done: (outcome: Outcome | undefined) => void,
  ): void {
    const { world, observer, nodes } = this.#cluster;
    const signal = new AbortController().signal;
    const waitUs = 4 * world.profile.electionMs * 1000;
    this.#port.send({
      nodeId: this.#cluster.leader?.id ?? this.#dice.pick(nodes).id,
      waitUs,
      submit: (broker, deadlineUs) =>
        command.kind === 'pop'
          ? broker.pop(command, { deadlineUs, wait: this.#dice.chance(0.3), signal })
          : broker.submit(command, { deadlineUs }),
      answered: (_process, outcome) => {
        if (command.kind !== 'settle' || outcome.kind !== 'settle') return;
        const acked = ackedOf(command, outcome.results);
        observer.suite.tell('settledByReceipt', { group: GROUP, acked });
      },
      done: (outcome) => {
        done(outcome);
        this.#think();
      },
    });
  }
}

/** Receipts of everything that a pop delivered. */
export function receiptsOf({ claims }: PopOutcome): (readonly number[])[] {
  return claims.flatMap(({ partitionNumber, spans, handouts }) => {
    const offsets = spans.flatMap(({ baseOffset, first, count }) =>
      Array.from({ length: count }, (_, i) => baseOffset + first + i),
    );
    if (handouts === undefined) return [];
    const { group, epoch, turn, attempts, generations } = handouts;
    return offsets.map((offset, i) => {
      return [partitionNumber, group, epoch, turn, offset, attempts[i]!, generations[i]!];
    });
  });
}

function ackedOf(
  { receipts }: SettleCommand,
  results: Uint8Array,
): { readonly partitionNumber: number; readonly offset: number }[] {
  return [...results].flatMap((result, item) => {
    if (result !== SETTLED_AS.ACKED) return [];
    const at = item * RECEIPT.WIDTH;
    const partitionNumber = receipts[at + RECEIPT.PARTITION]!;
    return [{ partitionNumber, offset: receipts[at + RECEIPT.OFFSET]! }];
  });
}
