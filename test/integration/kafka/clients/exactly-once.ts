// Kills leaders and transactional applications on three nodes. For each key, the output must be 1, 2, 3, … for
// Kafka consumers and for workers. Streams counts words; a loop copies numbers from `input` to `output`, and aborts
// every other transaction.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { propertiesFile } from '@queen-ts/bench/apache-kafka';
import type { Stage } from '@queen-ts/bench/stage';
import { FETCH, recordsOf } from '@queen-ts/kafka/testing';
import type { Message } from 'kafkajs';
import { HttpClient } from '../../../support/http-client.ts';
import { RawClient } from '../raw-client.ts';
import { ownClass } from './java.ts';
import { connected, kafkaFor, send } from './kafkajs.ts';
import { go, pythonScript } from './libraries.ts';
import { Program } from './program.ts';
import type { Command } from './program.ts';
import { startCluster } from './targets.ts';

const [KEYS, PARTITIONS] = [50, 3];

/** An application that ends by itself is started again this often, as its supervisor would do. */
const EXITS_MAX = 8;

/** `leader` and `application` are killed, and `both` at once. */
const FAULTS = ['leader', 'application', 'both', 'leader', 'application'] as const;

const LOOPS: Readonly<Record<string, (id: string) => Command>> = {
  java: (id) => ownClass('Copier', [id]),
  'java-consumer': (id) => ownClass('Copier', [id, 'consumer']),
  librdkafka: (id) => pythonScript('copier.py', id),
  'franz-go': (id) => [go('copy')[0], ['copy', id]],
  kafkajs: (id) => [process.execPath, [join(import.meta.dirname, 'kafkajs-copier.ts'), id]],
};

/** The checks by name. */
export const EXACTLY_ONCE = {
  'once-streams': count,
  ...Object.fromEntries(Object.keys(LOOPS).map((it) => [`once-${it}`, copy.bind(null, it)])),
};

interface Application {
  readonly topics: readonly [input: string, output: string];
  readonly instances: number;
  /** The records of each key that are sent before each fault. */
  readonly perRound: number;
  command(instance: number): Command;
  record(key: string, number: number): Message;
}

type Target = Awaited<ReturnType<typeof startCluster>>;

async function copy(library: string, stage: Stage): Promise<string> {
  const trial = new Trial(stage, await startCluster(stage), {
    topics: ['input', 'output'],
    // kafkajs sends no generation with its offsets, so a group cannot fence a second instance.
    instances: library === 'kafkajs' ? 1 : 2,
    perRound: 30,
    command: (instance) => LOOPS[library]!(`copier-${instance}`),
    record: (key, number) => ({ key, value: String(number) }),
  });
  return trial.run();
}

async function count(stage: Stage): Promise<string> {
  const target = await startCluster(stage);
  let [folder, starts] = ['', 0];
  const wordCount = (): Command => {
    const settings = propertiesFile(stage, {
      'bootstrap.servers': target.address,
      'application.id': 'count',
      'processing.guarantee': 'exactly_once_v2',
      'state.dir': folder,
      'num.stream.threads': '2',
      // Without a cache, every count is written.
      'statestore.cache.max.bytes': '0',
      'max.poll.records': '100',
      'session.timeout.ms': '6000',
      'heartbeat.interval.ms': '1000',
    });
    return ownClass('WordCount', [settings]);
  };
  const trial = new Trial(stage, target, {
    topics: ['lines', 'counts'],
    instances: 1,
    perRound: 400,
    command() {
      // Every other start has lost its local state.
      if (starts++ % 2 === 0) folder = stage.folder();
      return wordCount();
    },
    record: (key) => ({ value: key }),
  });
  const seen = await trial.run();
  // Streams notes the offsets that Produce has returned. If they are right, a start after a clean stop restores nothing.
  const changelog = 'count-totals-changelog';
  const ends = await connected(kafkaFor(target).admin(), (it) => it.fetchTopicOffsets(changelog));
  const restarted = new Program(stage, wordCount());
  await restarted.until('its restores', () => new Set(restarted.lines).size >= ends.length);
  await restarted.stop();
  assert.deepEqual(
    new Set(restarted.lines),
    new Set(ends.map(({ partition, high }) => `${partition} ${high}`)),
  );
  return `${seen}; a restart begins at the changelog's end`;
}

class Trial {
  readonly #stage: Stage;
  readonly #target: Target;
  readonly #application: Application;
  readonly #programs: Program[] = [];
  readonly #fetched = new Sequences();
  readonly #offsets = Array.from({ length: PARTITIONS }, () => 0);
  #exits = 0;

  constructor(stage: Stage, target: Target, application: Application) {
    this.#stage = stage;
    this.#target = target;
    this.#application = application;
  }

  async run(): Promise<string> {
    const { topics, instances } = this.#application;
    await connected(kafkaFor(this.#target).admin(), (admin) =>
      admin.createTopics({ topics: topics.map((topic) => ({ topic, numPartitions: PARTITIONS })) }),
    );
    for (let i = 0; i < instances; i += 1) this.#start(i);
    let [sent, busyFaults] = [0, 0];
    for (const [round, fault] of [...FAULTS, undefined].entries()) {
      const before = sent;
      sent += await this.#feed(round);
      await this.#fetchAtLeast(fault === undefined ? sent : before + 1);
      if (this.#fetched.count < sent) busyFaults += 1;
      if (fault !== undefined) await this.#inject(fault, round % instances);
    }
    for (const program of this.#programs) await program.stop();
    await this.#fetch();
    assert.deepEqual([this.#fetched.count, await this.#popAll()], [sent, sent]);
    assert(busyFaults > FAULTS.length / 2, `only ${busyFaults} faults hit a busy application`);
    return `${sent} records once and in order through ${FAULTS.length} kills; ${this.#exits} exits on errors`;
  }

  #start(instance: number): void {
    const environment = { KAFKA_ADDRESS: this.#target.address };
    this.#programs[instance] = new Program(
      this.#stage,
      this.#application.command(instance),
      environment,
    );
  }

  async #feed(round: number): Promise<number> {
    const { topics, perRound } = this.#application;
    const records = Array.from({ length: perRound * KEYS }, (_, i) =>
      this.#application.record(`key-${i % KEYS}`, round * perRound + Math.floor(i / KEYS) + 1),
    );
    await send(kafkaFor(this.#target), topics[0], records);
    return records.length;
  }

  async #inject(fault: (typeof FAULTS)[number], instance: number): Promise<void> {
    const { cluster } = this.#target;
    const leader = await cluster.electedLeader();
    if (fault !== 'application') await cluster.kill(leader);
    if (fault !== 'leader') await this.#programs[instance]!.stop('SIGKILL');
    if (fault !== 'application') {
      await cluster.electedLeader();
      await cluster.start(leader);
      await cluster.healthy();
    }
    if (fault !== 'leader') this.#start(instance);
  }

  async #fetchAtLeast(wanted: number): Promise<void> {
    const ended = () => this.#programs.findIndex((it) => it.hasEnded);
    while (this.#fetched.count < wanted) {
      await this.#programs[0]!.until(`${wanted} records`, async () => {
        await this.#fetch();
        return this.#fetched.count >= wanted || ended() >= 0;
      });
      if (ended() < 0) continue;
      process.stderr.write(
        `an application ended:\n${this.#programs[ended()]!.stderr.slice(-1500)}\n`,
      );
      assert(++this.#exits <= EXITS_MAX, 'the application keeps ending');
      this.#start(ended());
    }
  }

  async #fetch(): Promise<void> {
    const client = await RawClient.connect(this.#target.address.split(',')[0]!);
    const partitions = this.#offsets.map((fetchOffset, partition) => ({
      partition,
      fetchOffset,
      partitionMaxBytes: 2 ** 24,
    }));
    const request = {
      isolationLevel: 1,
      topics: [{ topic: this.#application.topics[1], partitions }],
    };
    const { responses } = await client.request(FETCH, request).finally(() => client.close());
    for (const { partitionIndex, records } of responses[0]!.partitions) {
      for (const { key, value, offset } of recordsOf(records)) {
        this.#fetched.add(String(key), Number(String(value)));
        this.#offsets[partitionIndex] = offset + 1;
      }
    }
  }

  async #popAll(): Promise<number> {
    const http = new HttpClient(this.#target.cluster.member(1).url);
    this.#stage.defer(() => http.close());
    const popped = new Sequences();
    for (;;) {
      const batch = await http.pop(this.#application.topics[1], {
        batch: 5000,
        partitions: KEYS,
        autoAck: true,
      });
      if (batch === undefined) return popped.count;
      for (const { partition, data } of batch.messages) popped.add(partition, Number(data));
    }
  }
}

/** Checks that the numbers of each key are 1, 2, 3, … */
class Sequences {
  count = 0;
  readonly #last = new Map<string, number>();

  add(key: string, number: number): void {
    const last = this.#last.get(key) ?? 0;
    assert(number === last + 1, `${key} has ${number} after ${last}`);
    this.#last.set(key, number);
    this.count += 1;
  }
}
