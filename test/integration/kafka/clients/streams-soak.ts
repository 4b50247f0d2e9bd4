// Fifteen minutes of a Streams count with `exactly_once_v2` on three nodes. Memory and disk must stay level.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { propertiesFile } from '@queen-ts/bench/apache-kafka';
import type { Stage } from '@queen-ts/bench/stage';
import { storedBytesIn } from '../../../support/directory-bytes.ts';
import { ownClass } from './java.ts';
import { connected, kafkaFor } from './kafkajs.ts';
import { Program } from './program.ts';
import { startCluster } from './targets.ts';

const [PARTS, PART_SECONDS] = [6, 150];
const [WORDS_PER_SECOND, KEYS] = [1000, 100];
const GROWTH_MAX = 1.25;

/** Compares the peaks of the last five minutes with those of the five before. */
export async function streamsSoak(stage: Stage): Promise<string> {
  const target = await startCluster(stage);
  const kafka = kafkaFor(target);
  const configEntries = [{ name: 'retention.ms', value: '180000' }];
  const topics = ['lines', 'counts'].map((topic) => ({ topic, numPartitions: 3, configEntries }));
  await connected(kafka.admin(), (admin) => admin.createTopics({ topics }));
  const settings = propertiesFile(stage, {
    'bootstrap.servers': target.address,
    'application.id': 'count',
    'processing.guarantee': 'exactly_once_v2',
    'state.dir': stage.folder(),
    'statestore.cache.max.bytes': '0',
    'commit.interval.ms': '1000',
  });
  const application = new Program(stage, ownClass('WordCount', [settings]));
  const value = Array.from({ length: KEYS }, (_, i) => `word-${i}`.padEnd(60, '.')).join(' ');
  const messages = Array.from({ length: WORDS_PER_SECOND / KEYS }, () => ({ value }));
  const peaks = { memory: Array(PARTS).fill(0), disk: Array(PARTS).fill(0) };
  await connected(kafka.producer({ idempotent: true }), async (producer) => {
    for (let second = 0; second < PARTS * PART_SECONDS; second += 1) {
      await Promise.all([producer.send({ topic: 'lines', messages }), delay(1000)]);
      assert(!application.hasEnded, application.stderr.slice(-1500));
      const part = Math.floor(second / PART_SECONDS);
      for (const { pid, dataDirectory } of second % 5 === 0 ? stage.nodes : []) {
        const kibibytes = /RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1];
        peaks.memory[part] = Math.max(peaks.memory[part], Math.round(Number(kibibytes) / 1024));
        peaks.disk[part] = Math.max(
          peaks.disk[part],
          Math.round((await storedBytesIn(dataDirectory)) / 2 ** 20),
        );
      }
    }
  });
  const seen = `peaks of each ${PART_SECONDS} s in MiB: ${JSON.stringify(peaks)}`;
  const sent = PARTS * PART_SECONDS * WORDS_PER_SECOND;
  let counts = 0;
  await application.until(`${sent} counts; ${seen}`, async () => {
    const ends = await connected(kafka.admin(), (admin) => admin.fetchTopicOffsets('counts'));
    counts = ends.reduce((sum, { high }) => sum + Number(high), 0);
    return counts >= sent;
  });
  assert.equal(counts, sent, `${counts} counts of ${sent} words`);
  for (const parts of Object.values(peaks))
    assert(Math.max(...parts.slice(-2)) <= GROWTH_MAX * Math.max(...parts.slice(-4, -2)), seen);
  return `${sent} counts; ${seen}`;
}
