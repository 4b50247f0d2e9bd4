// The guide for clients, command by command as it is written: the answers are those that it shows.

import { expect, it } from 'vitest';
import { codeBlocks, patternOf, runSample } from '../support/samples.ts';
import { useBroker } from '../support/use-broker.ts';
import type { Batch } from '../support/wire.ts';

/** Minted ids, whole or with `…` in their middle, and times: they differ from run to run. */
const CHANGING = /01[0-9a-f]{6}-(…[0-9a-f]{4}|[0-9a-f-]{27})|\d{4}-\d\d-\d\dT[\d:.]+Z/g;

const PAGES = [
  'guides/producing',
  'guides/consuming',
  'guides/retries-and-dead-letters',
  'guides/transactions',
  'guides/replay-and-seek',
  'guides/ephemeral-queues',
  'reference/queue-options',
];

const broker = useBroker();

/** Commands of the guide, each with the answer that follows it. */
const samples = PAGES.flatMap((page) => codeBlocks(`docs/${page}.md`)).flatMap(
  (answer, position, blocks) => {
    const commands = blocks[position - 1] ?? '';
    return commands.includes('curl') && !answer.includes('curl') ? [{ commands, answer }] : [];
  },
);

/** Answers without the line breaks that make them readable. */
function joined(answers: string): string {
  return answers.replaceAll(/\n\s*/g, '').trim();
}

it('every command of the guide gets the answer that it shows', async () => {
  const { client, process } = broker;
  const open = new Set(samples);
  /** What the guide calls `LEASE`, `P7`, `P8`, and the dead letter of its example. */
  const names = new Map<string, string>();
  const nameBatch = ({ leaseId, messages }: Batch): void => {
    names.set('LEASE', leaseId);
    for (const { partition, partitionId } of messages) {
      names.set(partition.replace('customer-', 'P'), partitionId);
    }
  };
  /** Runs the commands that contain `part`; returns what they print. */
  const follow = async (part: string): Promise<string> => {
    const sample = [...open].find(({ commands }) => commands.includes(part));
    if (sample === undefined) throw new Error(`the guide shows no answer to ${part}`);
    open.delete(sample);
    let { commands } = sample;
    for (const [name, value] of names) commands = commands.replaceAll(name, value);
    const printed = joined(await runSample(commands, process.url));
    expect(printed).toMatch(patternOf(joined(sample.answer).replaceAll(CHANGING, '…')));
    return printed;
  };

  await follow('/push');
  nameBatch(JSON.parse(await follow('/pop/queue/orders')) as Batch);
  await follow('/extend');
  await follow('/ack/batch');
  const letters = await client.request('GET', '/api/v1/dlq?queue=orders');
  const [letter] = (JSON.parse(letters.text) as { messages: { id: string }[] }).messages;
  names.set('01a2300a-64b1-7000-8000-000000000001', letter?.id ?? '');
  await follow('/dlq');
  nameBatch((await client.pop('orders', { consumerGroup: 'billing', partitions: 2 }))!);
  await follow('/transaction');
  await follow('/configure');
  await follow('conflation');
  await follow('/seek');
  await follow('/fetch');
  const ephemeral = await follow('/ephemeral/push');
  names.set('ID', /"id":"([^"]+)"/.exec(ephemeral)?.[1] ?? '');
  await follow('/ephemeral/ack');
  await follow('Idempotency-Key');
  expect([...open].map(({ commands }) => commands)).toEqual([]);
});
