// Runs Apache Kafka's console tools, a Kafka Streams application and Kafka Connect against a broker.

import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { reservePort } from '@queen-ts/base/testing';
import { javaCommand, LIGHT_JVM, propertiesFile } from '@queen-ts/bench/apache-kafka';
import type { Stage } from '@queen-ts/bench/stage';
import { ownClass, startTool } from './java.ts';
import { kafkaFor, send } from './kafkajs.ts';
import { Program } from './program.ts';
import type { StartTarget } from './targets.ts';

export async function consoleTools(stage: Stage, start: StartTarget): Promise<string> {
  const { address } = await start(stage, 'cluster');
  const tool = (name: string) => async (line: string, input?: string) =>
    (await startTool(stage, name, address, line).finish(input)).join('\n');
  const topics = tool('TopicCommand');
  const groups = tool('consumer.group.ConsumerGroupCommand');
  const consume = (count: number) =>
    tool('consumer.ConsoleConsumer')(
      `--topic t --group g --from-beginning --max-messages ${count} --formatter-property print.key=true`,
    );
  const configs = async (line: string) => {
    const args = `--bootstrap-server ${address} --topic t ${line}`.split(' ');
    const command = javaCommand('org.apache.kafka.tools.ConfigCommand', args, {
      jvmFlags: LIGHT_JVM,
    });
    return (await new Program(stage, command).finish()).join('\n');
  };

  await topics('--create --topic t --partitions 1 --config retention.ms=86400000');
  await tool('ConsoleProducer')(
    '--topic t --reader-property parse.key=true',
    'a\t1\nb\ttwo\na\t{}\n',
  );
  await topics('--alter --topic t --partitions 2');
  await configs('--alter --add-config max.message.bytes=5000');
  assert.match(await configs('--describe'), /max\.message\.bytes=5000 /);
  assert.match(
    await topics('--describe'),
    /Topic: t\t.*PartitionCount: 2\t.*retention\.ms=86400000/,
  );
  assert.equal(await tool('GetOffsetShell')('--topic t'), 't:0:3\nt:1:0');
  assert.equal(await consume(2), 'a\t1\nb\ttwo');
  assert.match(await groups('--describe --all-groups'), /^g +t +0 +2 +3 +1 /m);
  await groups('--reset-offsets --group g --topic t:0 --shift-by -1 --execute');
  assert.equal(await consume(2), 'b\ttwo\na\t{}');
  assert.match(await groups('--delete --group g'), /was successful/);
  await topics('--delete --topic t');
  return 'topics, configs, console producer and consumer, offsets, consumer groups';
}

/** Counts words, then again after a restart without local state, which is restored from the changelog. */
export async function streams(stage: Stage, start: StartTarget): Promise<string> {
  const { address } = await start(stage, 'cluster');
  const kafka = kafkaFor({ address });
  const admin = kafka.admin();
  stage.defer(() => admin.disconnect());
  await admin.connect();
  await admin.createTopics({ topics: ['lines', 'counts'].map((topic) => ({ topic })) });
  const line = '--topic counts --from-beginning --formatter-property print.key=true';
  const reader = startTool(stage, 'consumer.ConsoleConsumer', address, line);

  const runs = [
    { lines: ['a b c', 'a b', 'a'], counts: { a: '3', b: '2', c: '1' } },
    { lines: ['c a', 'd'], counts: { a: '4', b: '2', c: '2', d: '1' } },
  ];
  for (const { lines, counts } of runs) {
    await send(
      kafka,
      'lines',
      lines.map((value) => ({ value })),
    );
    const settings = propertiesFile(stage, {
      'bootstrap.servers': address,
      'application.id': 'count',
      'state.dir': stage.folder(),
      'commit.interval.ms': '200',
      // Streams does not leave its group, so the second run waits this long for the first.
      'session.timeout.ms': '6000',
      'heartbeat.interval.ms': '1000',
    });
    const application = new Program(stage, ownClass('WordCount', [settings]));
    const latest = () => Object.fromEntries(reader.lines.map((it) => it.split('\t')));
    await application.until('the counts', () =>
      Object.entries(counts).every(([word, count]) => latest()[word] === count),
    );
    await application.until('the deletion of repartitioned records', async () => {
      const offsets = await admin.fetchTopicOffsets('count-words-repartition');
      return offsets.some(({ low }) => low !== '0');
    });
    await application.stop();
    assert.deepEqual(latest(), counts);
  }
  return 'word count, with its state restored after a restart';
}

/** Copies a file through a topic in distributed mode, which keeps configs and offsets in topics too. */
export async function connect(stage: Stage, start: StartTarget): Promise<string> {
  const { address } = await start(stage, 'cluster');
  const folder = stage.folder();
  const [source, sink] = [join(folder, 'source'), join(folder, 'sink')];
  const url = `http://127.0.0.1:${await reservePort()}`;
  const settings = propertiesFile(stage, {
    'bootstrap.servers': address,
    'group.id': 'workers',
    listeners: url,
    'key.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'plugin.discovery': 'service_load',
    'offset.flush.interval.ms': '500',
    'scheduled.rebalance.max.delay.ms': '0',
    ...Object.fromEntries(
      ['config', 'offset', 'status'].flatMap((kind) => [
        [`${kind}.storage.topic`, `connect-${kind}`],
        [`${kind}.storage.replication.factor`, '1'],
      ]),
    ),
  });
  const mainClass = 'org.apache.kafka.connect.cli.ConnectDistributed';
  const command = ownClass(mainClass, [settings]);
  const copy = async (worker: Program, lines: string) => {
    appendFileSync(source, lines);
    await worker.until('the copy', () => readFileSync(sink, 'utf8').endsWith(lines));
    await worker.stop();
    assert.equal(readFileSync(sink, 'utf8'), readFileSync(source, 'utf8'));
  };
  for (const file of [source, sink]) writeFileSync(file, '');

  const first = new Program(stage, command);
  const isUp = () =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false,
    );
  await first.until('the worker to start', isUp);
  const connectors = {
    FileStreamSource: {
      file: source,
      topic: 'file',
      'topic.creation.default.partitions': '1',
      'topic.creation.default.replication.factor': '-1',
    },
    FileStreamSink: { file: sink, topics: 'file' },
  };
  for (const [name, config] of Object.entries(connectors)) {
    const response = await fetch(`${url}/connectors`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ name, config: { 'connector.class': name, ...config } }),
    });
    assert.equal(response.status, 201, `${await response.text()}${first.stderr}`);
    await first.until(`${name} to run`, async () => {
      const status = await (await fetch(`${url}/connectors/${name}/status`)).text();
      return status.includes('"id":0,"state":"RUNNING"');
    });
  }
  await copy(first, 'one\ntwo\n');
  await copy(new Program(stage, command), 'three\n');
  return 'file source and sink in distributed mode, resumed after a restart';
}
