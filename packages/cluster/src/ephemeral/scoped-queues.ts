// Ephemeral queues as one tenant, or one token with grants, sees them. Below this class a queue's name
// is its `tenantKey`.

import type { DepthView, EphemeralListing } from '@queen-ts/ephemeral';
import { BrokerError, isGranted, notGranted, tenantKey } from '@queen-ts/protocol';
import type {
  Access,
  EphemeralAck,
  EphemeralPop,
  EphemeralPush,
  RequestId,
} from '@queen-ts/protocol';
import type {
  EphemeralDelivery,
  EphemeralPopOptions,
  EphemeralQueues,
} from './ephemeral-queues.ts';

/** What requests may do with ephemeral queues. */
export type EphemeralAccess = Pick<
  EphemeralQueues,
  | 'isEnabled'
  | 'hasSilentOwner'
  | 'push'
  | 'pop'
  | 'release'
  | 'ack'
  | 'reset'
  | 'delete'
  | 'list'
  | 'depth'
  | 'resetAll'
  | 'listAll'
  | 'depthAll'
>;

/** Its methods are those of {@link EphemeralQueues}; they also fail with `forbidden`. */
export class ScopedEphemeralQueues implements EphemeralAccess {
  readonly #all: Pick<EphemeralQueues, keyof EphemeralQueues>;
  readonly #access: Access;

  constructor(all: Pick<EphemeralQueues, keyof EphemeralQueues>, access: Access) {
    this.#all = all;
    this.#access = access;
  }

  get isEnabled(): boolean {
    return this.#all.isEnabled;
  }

  get hasSilentOwner(): boolean {
    return this.#all.hasSilentOwner;
  }

  async push(push: EphemeralPush, deadlineUs: number, requestId?: RequestId): Promise<void> {
    return this.#all.push({ ...push, queue: this.#key(push.queue) }, deadlineUs, requestId);
  }

  async pop(
    pop: EphemeralPop,
    options: EphemeralPopOptions,
  ): Promise<EphemeralDelivery | undefined> {
    return this.#all.pop({ ...pop, queue: this.#key(pop.queue) }, options);
  }

  release(delivery: EphemeralDelivery): void {
    this.#all.release(delivery);
  }

  async ack(ack: EphemeralAck, deadlineUs: number, requestId?: RequestId): Promise<Uint8Array> {
    return this.#all.ack({ ...ack, queue: this.#key(ack.queue) }, deadlineUs, requestId);
  }

  async reset(queue: string, requestId?: RequestId): Promise<number> {
    return this.#all.reset(this.#key(queue), requestId);
  }

  async delete(queue: string, requestId?: RequestId): Promise<boolean> {
    return this.#all.delete(this.#key(queue), requestId);
  }

  list(): EphemeralListing {
    return this.#all.list(this.#access);
  }

  depth(queue: string, group: string | undefined): DepthView | undefined {
    return this.#all.depth(this.#key(queue), group);
  }

  async resetAll(queue: string, requestId?: RequestId): Promise<number> {
    return this.#all.resetAll(this.#key(queue), requestId);
  }

  listAll(): Promise<EphemeralListing> {
    return this.#all.listAll(this.#access);
  }

  async depthAll(queue: string, group: string | undefined): Promise<DepthView | undefined> {
    return this.#all.depthAll(this.#key(queue), group);
  }

  #key(queue: string): string {
    if (isGranted(this.#access.grants, queue)) return tenantKey(this.#access.tenant, queue);
    const { code, message } = notGranted(queue);
    throw new BrokerError(code, message);
  }
}
