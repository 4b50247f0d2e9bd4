// An outbox with two relays. Racing transactions raise an entity's version and add it as a message, and some roll back.
// So each partition must hold exactly the versions of its entity. The queue has no deduplication to hide a repeat.

import { randomBelow } from '@queen-ts/base';
import { Outbox } from '@queen-ts/client/outbox';
import type { Queen } from '@queen-ts/client';
import { setTimeout as pause } from 'node:timers/promises';
import { Pool } from 'pg';
import { partitionKey } from '../history/records.ts';
import type { NodeContents } from '../history/records.ts';
import { Findings } from '../history/verdict.ts';
import { createQueue } from '../workloads/consuming.ts';
import { readContents } from '../workloads/contents.ts';
import { MemberClient } from '../workloads/member-client.ts';
import { allowTime, connect } from '../workloads/sdk.ts';
import type { NamedVerdict, Workload, WorkloadContext } from '../workloads/workload.ts';

const QUEUE = 'outbox';
const ENTITIES = Array.from({ length: 16 }, (_, i) => `e${i}`);
const WRITERS = 3;
const OPEN_MS_MAX = 600;
const RELAY_LIFE_MS_MAX = 30_000;
const RAISE = `INSERT INTO entities VALUES ($1, 1)
  ON CONFLICT (id) DO UPDATE SET version = entities.version + 1 RETURNING version`;

const outbox = new Outbox();

/** Needs an empty database. */
export class OutboxWorkload implements Workload {
  readonly reads = [{ queue: QUEUE, partitions: ENTITIES }];
  readonly #context: WorkloadContext;
  readonly #queens: readonly Queen[];
  readonly #pool: Pool;
  #versions = new Map<string, number>();
  #rollbacks = 0;

  constructor(context: WorkloadContext, urls: readonly string[], database: string) {
    this.#context = context;
    this.#queens = [connect(urls), connect(urls)];
    this.#pool = new Pool({ connectionString: database });
  }

  async prepare(): Promise<void> {
    await createQueue(this.#context, QUEUE, { dedupWindowSeconds: 0 });
    await outbox.install(this.#pool);
    await this.#pool.query('CREATE TABLE entities (id text PRIMARY KEY, version int)');
  }

  async run(signal: AbortSignal): Promise<void> {
    await Promise.all([
      ...this.#queens.map((queen) => this.#relay(queen, signal)),
      ...Array.from({ length: WRITERS }, () => this.#write(signal)),
    ]);
  }

  async settle(): Promise<void> {
    await allowTime(async () => (await outbox.status(this.#pool)).pending === 0);
    await Promise.all(this.#queens.map((queen) => queen.close()));
    const { rows } = await this.#pool.query('SELECT * FROM entities');
    this.#versions = new Map(rows.map(({ id, version }) => [id, version]));
    await this.#pool.end();
  }

  judge(contents: readonly NodeContents[]): readonly NamedVerdict[] {
    return [this.#judge('outbox', contents)];
  }

  async judgeRestore(url: string): Promise<NamedVerdict> {
    const client = new MemberClient([url], this.#context.rng());
    const contents = await readContents(client, this.reads).finally(() => client.close());
    return this.#judge('outbox: restored', contents);
  }

  #judge(checker: string, contents: readonly NodeContents[]): NamedVerdict {
    const findings = new Findings();
    for (const { node, partitions } of contents) {
      for (const entity of ENTITIES) {
        const key = partitionKey(QUEUE, entity);
        const [held = [], version = 0] = [partitions.get(key), this.#versions.get(entity)];
        findings.expect(
          held.length === version,
          () => `${node}: ${key} has ${held.length} messages for ${version} commits`,
        );
        for (const [i, { payload }] of held.entries())
          findings.expect(
            payload === `"${entity} ${i + 1} COMMIT"`,
            () => `${node}: message ${i + 1} of ${key} is ${payload}`,
          );
      }
    }
    return {
      checker,
      ...findings.verdict({ commit: this.#versions.size, rollback: this.#rollbacks }),
    };
  }

  /** Replaces its relay now and then, so that the other takes over. The last one runs until its client closes. */
  async #relay(queen: Queen, signal: AbortSignal): Promise<void> {
    for (const rng = this.#context.rng(); ; await pause(2000)) {
      const relay = await outbox.relay({ queen, database: this.#pool.options });
      await pause(randomBelow(rng, RELAY_LIFE_MS_MAX), null, { signal }).catch(() => {});
      if (signal.aborted) return;
      await relay.close();
    }
  }

  async #write(signal: AbortSignal): Promise<void> {
    const [client, rng] = [await this.#pool.connect(), this.#context.rng()];
    while (!signal.aborted) {
      const partition = ENTITIES[randomBelow(rng, ENTITIES.length)]!;
      const end = randomBelow(rng, 5) === 0 ? 'ROLLBACK' : 'COMMIT';
      await client.query('BEGIN');
      const { rows } = await client.query(RAISE, [partition]);
      await outbox.send(client, QUEUE, `${partition} ${rows[0].version} ${end}`, { partition });
      // Rows with higher ids commit meanwhile.
      await pause(randomBelow(rng, OPEN_MS_MAX));
      await client.query(end);
      if (end === 'ROLLBACK') this.#rollbacks += 1;
    }
    client.release();
  }
}
