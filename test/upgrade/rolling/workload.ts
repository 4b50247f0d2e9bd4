// The clients that work during a rolling upgrade. Each checks what it receives as it goes; at the
// end every acknowledged message must have been consumed, and be stored once and in order.

import assert from 'node:assert/strict';
import { expectJson } from '../../support/http-client.ts';
import type { HttpClient } from '../../support/http-client.ts';
import type { AckVerdict, Batch, Verdict } from '../../support/wire.ts';
import { send } from '../frozen/contents.ts';
import type { Fetched } from '../frozen/contents.ts';
import type { Traffic } from './traffic.ts';

/** Short, because a batch whose response was lost comes back only when its lease expires. */
const LEASE_SECONDS = 3;
/** The first is deduplicated by transaction id, the second by `Idempotency-Key`. */
const PARTITIONS = ['by-id', 'by-key'] as const;

type Counts = Record<string, number>;

/**
 * Producers number the messages of each partition of `source` from 0. Three groups read it: `audit`
 * acks in order, `workers` is in pop mode, and `relay` copies it to `copy` in transactions.
 */
export class Workload {
  readonly #traffic: Traffic;
  readonly #pushed: Counts = { 'by-id': 0, 'by-key': 0 };
  readonly #audited: Counts = { 'by-id': 0, 'by-key': 0 };
  readonly #relayed: Counts = { 'by-id': 0, 'by-key': 0 };
  readonly #worked = new Set<string>();
  /** When each ephemeral message that no pop has returned was pushed. */
  readonly #ephemeralOutstanding = new Map<number, string>();
  #ephemeralCount = 0;
  #ephemeralPops = 0;
  #isProducing = true;
  #pushesInFlight = 0;

  constructor(traffic: Traffic) {
    this.#traffic = traffic;
  }

  /** Creates the queues and starts the clients. */
  async start(client: HttpClient): Promise<void> {
    await client.configure('source', { leaseTime: LEASE_SECONDS });
    await client.configure('copy', { encryptionEnabled: true });
    const body = JSON.stringify({ mode: 'pop', options: { maxDeliveries: 0 } });
    const mode = '/api/v1/consumer-groups/workers/queues/source/mode';
    expectJson(await client.request('PUT', mode, { body }), 200);
    const options = { leaseSeconds: LEASE_SECONDS, retryLimit: 1000 };
    const declared = await client.post('/api/v1/ephemeral/configure', { queue: 'live', options });
    assert.ok(declared.status < 300, declared.text);
    for (const name of PARTITIONS) this.#produce(() => this.#push(name));
    this.#produce(() => this.#pushEphemeral());
    this.#traffic.loop(() => this.#audit());
    this.#traffic.loop(() => this.#work());
    this.#traffic.loop(() => this.#relay());
    this.#traffic.loop(() => this.#popEphemeral());
  }

  /** Stops the producers, waits until everything is consumed, and stops the consumers. */
  async drain(): Promise<void> {
    this.#isProducing = false;
    const total = (counts: Counts): number => Object.values(counts).reduce((a, b) => a + b);
    await this.#traffic.until(() => {
      const behind = {
        'pushes in flight': this.#pushesInFlight,
        audit: total(this.#pushed) - total(this.#audited),
        relay: total(this.#pushed) - total(this.#relayed),
        workers: total(this.#pushed) - this.#worked.size,
      };
      return [
        ...Object.entries(behind).flatMap(([who, count]) => (count ? `${who}: ${count}` : [])),
        ...[...this.#ephemeralOutstanding].map(([n, time]) => `ephemeral ${n}, pushed at ${time}`),
      ];
    });
    await this.#traffic.stop();
  }

  /** Throws unless the node stores every message and its copy exactly once, in order. */
  async verifyStored(client: HttpClient): Promise<void> {
    for (const queue of ['source', 'copy']) {
      // A linearizable read, so that the fetches see every acknowledged write.
      await send(client, { path: `/api/v1/resources/queues/${queue}/depth` });
      for (const partition of PARTITIONS) {
        const expected = Array.from({ length: this.#pushed[partition]! }, (_, n) => n);
        assert.deepEqual(await fetchAll(client, queue, partition), expected);
      }
    }
  }

  #produce(push: () => Promise<void>): void {
    this.#traffic.loop(async () => {
      if (!this.#isProducing) return;
      this.#pushesInFlight += 1;
      await push();
      this.#pushesInFlight -= 1;
    });
  }

  /** Sends each push twice, through different members: the second must store nothing. */
  async #push(partition: string): Promise<void> {
    const n = this.#pushed[partition]!;
    const hasId = partition === 'by-id';
    const item = { queue: 'source', partition, payload: n, transactionId: hasId ? `m-${n}` : null };
    const headers = hasId ? {} : { 'Idempotency-Key': `key-${n}` };
    const body = { items: [item] };
    const request = { kind: `push ${partition}`, path: '/api/v1/push', body, headers };
    const [first] = await this.#traffic.insist<Verdict[]>(request);
    const [second] = await this.#traffic.insist<Verdict[]>(request);
    assert.deepEqual([first?.offset, second?.offset], [n, n]);
    assert.equal(second?.message_id, first?.message_id);
    this.#pushed[partition] = n + 1;
  }

  async #pop(group: string): Promise<Batch | undefined> {
    const path = `/api/v1/pop/queue/source?consumerGroup=${group}&batch=20`;
    return this.#traffic.attempt({ kind: `pop by ${group}`, path });
  }

  async #ack({ messages, consumerGroup }: Batch): Promise<AckVerdict[]> {
    const body = { acknowledgments: messages, consumerGroup };
    const kind = `ack by ${consumerGroup}`;
    return this.#traffic.insist({ kind, path: '/api/v1/ack/batch', body });
  }

  async #audit(): Promise<void> {
    const batch = await this.#pop('audit');
    if (batch === undefined) return;
    expectNext(batch, this.#audited);
    const results = await this.#ack(batch);
    if (results.every(({ success }) => success)) this.#audited[batch.partition]! += results.length;
  }

  async #work(): Promise<void> {
    const batch = await this.#pop('workers');
    if (batch === undefined) return;
    const results = await this.#ack(batch);
    for (const [i, { partition, offset, data }] of batch.messages.entries()) {
      const name = `${partition} ${offset}`;
      assert.equal(data, offset);
      assert.ok(!this.#worked.has(name), `${name} was delivered again after its ack`);
      if (results[i]!.success) this.#worked.add(name);
    }
  }

  /** The copies have no transaction ids, so deduplication cannot hide a double commit. */
  async #relay(): Promise<void> {
    const batch = await this.#pop('relay');
    if (batch === undefined) return;
    expectNext(batch, this.#relayed);
    const { partition, messages, leaseId } = batch;
    const operations = [
      ...messages.map((message) => ({ type: 'ack', ...message })),
      {
        type: 'push',
        items: messages.map(({ data }) => ({ queue: 'copy', partition, payload: data })),
      },
    ];
    const { success } = await this.#traffic.insist<{ success: boolean }>({
      kind: 'transaction',
      path: '/api/v1/transaction',
      body: { operations },
      headers: { 'Idempotency-Key': leaseId },
    });
    if (success) this.#relayed[partition]! += messages.length;
  }

  /** Ephemeral queues deliver at least once as long as members shut down gracefully. */
  async #pushEphemeral(): Promise<void> {
    const n = this.#ephemeralCount++;
    this.#ephemeralOutstanding.set(n, new Date().toISOString());
    const body = { queue: 'live', partition: `p-${n % 7}`, messages: [{ payload: n }] };
    await this.#traffic.insist({ kind: 'ephemeral push', path: '/api/v1/ephemeral/push', body });
  }

  async #popEphemeral(): Promise<void> {
    const popped = await this.#traffic.attempt<{ messages: { id: string; payload: number }[] }>({
      kind: 'ephemeral pop',
      path: `/api/v1/ephemeral/pop?queue=live&batch=100&partition=p-${this.#ephemeralPops++ % 7}`,
    });
    if (popped === undefined || popped.messages.length === 0) return;
    for (const { payload } of popped.messages) this.#ephemeralOutstanding.delete(payload);
    const body = { queue: 'live', acks: popped.messages.map(({ id }) => ({ id })) };
    await this.#traffic.attempt({ kind: 'ephemeral ack', path: '/api/v1/ephemeral/ack', body });
  }
}

/** Throws unless the batch continues exactly after what its group has acknowledged. */
function expectNext({ messages, partition, consumerGroup }: Batch, acknowledged: Counts): void {
  const received = messages.map(({ data }) => data);
  const expected = messages.map((_, i) => acknowledged[partition]! + i);
  assert.deepEqual({ [consumerGroup]: received }, { [consumerGroup]: expected });
}

async function fetchAll(client: HttpClient, queue: string, partition: string): Promise<unknown[]> {
  const payloads: unknown[] = [];
  for (;;) {
    const body = { entries: [{ queue, partition, offset: payloads.length }] };
    const { entries } = (await send(client, { path: '/api/v1/fetch', body })) as Fetched;
    if (entries[0]!.records.length === 0) return payloads;
    payloads.push(...entries[0]!.records.map(({ payload }) => payload));
  }
}
