// The clients, which run in a pod: `node in-pod.mjs <command> <arguments>`.

import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';

const [command, ...args] = process.argv.slice(2);
const token = process.env.QUEEN_TOKEN;
const headers = { authorization: `Bearer ${token}` };
await { push, verify, kafka, membership, status }[command](...args);
process.exit();

async function post(host, route, body) {
  const init = {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(10_000),
  };
  const response = await fetch(`http://${host}:6632/api/v1/${route}`, init);
  const result = await response.json();
  assert.ok(response.ok, result.error);
  return result;
}

async function membership(host) {
  const response = await fetch(`http://${host}:6632/api/v1/system/raft/membership`, { headers });
  process.stdout.write(await response.text());
}

/** Prints the status of a GET with this token, or with none. */
async function status(url, bearer) {
  const response = await fetch(url, { headers: bearer && { authorization: `Bearer ${bearer}` } });
  process.stdout.write(String(response.status));
}

/** Pushes 0, 1, 2, … until its input ends, and prints the milliseconds of each, retries included. */
async function push(host, queue) {
  process.stdin.resume();
  for (let payload = 0; !process.stdin.readableEnded; payload += 1) {
    const items = [{ queue, payload, transactionId: String(payload) }];
    const startMs = performance.now();
    while (!(await post(host, 'push', { items }).catch(() => false))) await pause(20);
    await new Promise((resolve) =>
      process.stdout.write(`${Math.round(performance.now() - startMs)}\n`, resolve),
    );
    await pause(25);
  }
}

/** Fails unless each host has exactly the given number of such messages in each queue. */
async function verify(counts, ...hosts) {
  for (const host of hosts) {
    for (const [queue, count] of Object.entries(JSON.parse(counts))) {
      const found = [];
      for (let size = -1; size < found.length;) {
        size = found.length;
        const { entries } = await post(host, 'fetch', {
          entries: [{ queue, partition: 'Default', offset: size }],
        });
        found.push(...entries[0].records.map(({ payload }) => payload));
      }
      assert.deepEqual(found, [...Array(count).keys()], `${host} has other messages in ${queue}`);
    }
  }
}

/** Writes to partitions that all members lead, reads them in a group, and prints the advertised hosts. */
async function kafka(host) {
  const { Kafka } = (await import('kafkajs')).default;
  const sasl = { mechanism: 'plain', username: 'test', password: token };
  const client = new Kafka({ brokers: [`${host}:9092`], logLevel: 0, sasl });
  const [admin, producer, consumer] = [
    client.admin(),
    client.producer(),
    client.consumer({ groupId: 'g' }),
  ];
  await Promise.all([admin, producer, consumer].map((it) => it.connect()));
  const topic = `topic-${Date.now()}`;
  const messages = Array.from({ length: 30 }, (_, partition) => ({
    partition,
    value: String(partition),
  }));
  await admin.createTopics({ topics: [{ topic, numPartitions: messages.length }] });
  await producer.send({ topic, messages });
  const seen = [];
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(Number(message.value)) });
  while (seen.length < messages.length) await pause(100);
  assert.deepEqual(
    seen.toSorted((a, b) => a - b),
    [...messages.keys()],
  );
  process.stdout.write((await admin.describeCluster()).brokers.map((it) => it.host).join());
}
