// Producers and consumers of one ephemeral queue. Each request goes to any member that accepts clients.

import { encodeUtf8 } from '@queen-ts/base';
import type { EphemeralQueues } from '@queen-ts/cluster';
import { Cancellation } from '@queen-ts/cluster';
import {
  BrokerError,
  EPHEMERAL_OUTCOMES,
  parseEphemeralAck,
  parseEphemeralPush,
} from '@queen-ts/protocol';
import type { Dice } from '../world/dice.ts';
import { GROUPS, messagesOf, PARTITIONS } from './deliveries.ts';
import type { Members } from './members.ts';

const CLIENT_STREAM = 92;
const QUEUE = 'q';
const REQUEST_US = 3_000_000;
const RETRY_US_MAX = 300_000;
const LARGE_PADDING = 'x'.repeat(400_000);

/** The clients of one run. */
export class Clients {
  /** The producers that have not ended. */
  producerCount = 0;
  readonly #members: Members;
  readonly #dice: Dice;
  #isProducing = true;

  constructor(members: Members) {
    this.#members = members;
    this.#dice = members.world.dice(CLIENT_STREAM);
  }

  /** Makes each group's first pop, from which on the group must get every message. */
  async subscribe(): Promise<void> {
    for (const group of GROUPS) await this.#pop(group, undefined);
  }

  start(): void {
    PARTITIONS.forEach((_, position) => void this.#produce(position));
    for (const group of [...GROUPS, ...GROUPS]) void this.#consume(group);
  }

  /** Each producer ends after its current push. */
  stopProducers(): void {
    this.#isProducing = false;
  }

  /** Pushes to one partition, and repeats each push with its key until it is acknowledged. */
  async #produce(position: number): Promise<void> {
    const { world, settings, deliveries } = this.#members;
    const dice = this.#dice;
    const partition = PARTITIONS[position]!;
    this.producerCount += 1;
    let last = 0;
    while (this.#isProducing) {
      const messages = Array.from({ length: dice.pick([1, 1, 3]) }, () => {
        last += 1;
        const padding = settings.hasLargeMessages && dice.chance(0.02) ? LARGE_PADDING : '';
        return { payload: { number: last, padding } };
      });
      const push = parseEphemeralPush(bodyOf({ partition, messages }));
      if ('kind' in push) throw new Error(push.message);
      const key = { words: [position, last, 0, 1], isClientKey: true } as const;
      const send = (): Promise<boolean | undefined> =>
        this.#ask((queues, deadlineUs) => queues.push(push, deadlineUs, key).then(() => true));
      while ((await send()) === undefined) {
        world.count('pushRepeated');
        await this.#members.pause(dice.below(RETRY_US_MAX));
      }
      deliveries.pushed(partition, last);
      await this.#members.pause(dice.below(settings.pushEveryUs));
      // The response was lost on its way to the client, which tries again.
      if (dice.chance(0.2)) await send();
    }
    this.producerCount -= 1;
  }

  async #consume(group: (typeof GROUPS)[number]): Promise<void> {
    const { world, settings } = this.#members;
    for (;;) {
      await this.#pop(group, this.#dice.chance(0.5) ? this.#dice.pick(PARTITIONS) : undefined);
      await this.#members.pause(
        this.#dice.below(world.isPeaceful ? 50_000 : settings.popEveryUs[group]),
      );
    }
  }

  async #pop(group: string, partition: string | undefined): Promise<void> {
    const { deliveries, world } = this.#members;
    const batch = world.isPeaceful ? 100 : this.#dice.pick([1, 3, 100]);
    const pop = { queue: QUEUE, partition, group, batch, commitOnDelivery: group === 'final' };
    const wait = !world.isPeaceful && this.#dice.chance(0.2);
    const delivery = await this.#ask((queues) => {
      const deadlineUs = world.time.nowUs + 500_000;
      return queues.pop(pop, { wait, deadlineUs, signal: new Cancellation() });
    });
    if (delivery === undefined || pop.commitOnDelivery) return;
    const messages = messagesOf(delivery.batch);
    for (const message of messages) deliveries.received(group, message);
    const ack = parseEphemeralAck(bodyOf({ group, acks: messages.map(({ id }) => ({ id })) }));
    if ('kind' in ack) throw new Error(ack.message);
    const outcomes = await this.#ask((queues, deadlineUs) => queues.ack(ack, deadlineUs));
    outcomes?.forEach((outcome, i) => {
      if (EPHEMERAL_OUTCOMES[outcome] === 'acked') deliveries.settled(group, messages[i]!);
    });
  }

  /** Sends one request. Returns undefined if it is refused, or if the member exits first. */
  async #ask<T>(
    request: (queues: EphemeralQueues, deadlineUs: number) => Promise<T>,
  ): Promise<T | undefined> {
    const { world, processes } = this.#members;
    const open = processes.filter(({ state }) => state === 'serving' || state === 'handingOver');
    const process = this.#dice.pick(open);
    const response = process
      .pause()
      .then(() => request(process.member!.ephemeral.queues, world.time.nowUs + REQUEST_US));
    return Promise.race([response, process.exited]).catch((error: unknown) => {
      if (error instanceof BrokerError) return undefined;
      throw error;
    });
  }
}

function bodyOf(fields: object): Uint8Array {
  return encodeUtf8(JSON.stringify({ queue: QUEUE, ...fields }));
}
