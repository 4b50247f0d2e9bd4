// Pop mode: its first run as its page writes it, and the way back to order.

import { expect, it } from 'vitest';
import { expectJson } from '../support/http-client.ts';
import { codeBlocks, patternOf, runSample } from '../support/samples.ts';
import { useBroker } from '../support/use-broker.ts';

/** Minted ids, receipts and times: they differ from run to run. */
const CHANGING = /01[0-9a-f]{6}-…[0-9a-f]{4}|r1\.[\w.-]+|\d{4}-\d\d-\d\dT[\d:.]+Z/g;

const broker = useBroker();

it('the first run gets the answers that the page shows', async () => {
  const [take = '', taken = '', ack = '', acked = '', move = '', moved = ''] =
    codeBlocks('docs/guides/pop-mode.md');
  const run = async (commands: string, shown: string): Promise<string> => {
    const printed = await runSample(commands, broker.process.url);
    const answer = shown.replaceAll(/\n\s*/g, '').replaceAll(CHANGING, '…');
    // Of several answers the page shows the last one.
    expect(printed).toMatch(new RegExp(patternOf(answer).source.slice(1)));
    return printed;
  };
  const [receipt = ''] = /r1\.[\w.-]+/.exec(await run(take, taken)) ?? [];
  await run(ack.replace('RECEIPT', receipt), acked);
  const next = await broker.client.pop('thumbnails', { consumerGroup: 'resizers' });
  const { partitionId, leaseId } = next!.messages[0]!;
  await run(move.replace('PARTITION', partitionId).replace('RECEIPT', leaseId), moved);
});

it('a deletion that finds messages in flight says which parameter to add', async () => {
  const queue = broker.queueName();
  const path = `/api/v1/consumer-groups/g/queues/${queue}/mode`;
  await broker.client.push([{ queue, payload: 1 }]);
  await broker.client.request('PUT', path, { body: '{"mode":"pop"}' });
  await broker.client.pop(queue, { consumerGroup: 'g', subscriptionMode: 'all' });
  const refusal = expectJson<{ error: string }>(await broker.client.request('DELETE', path), 409);
  expect(refusal).toMatchObject({ code: 'mode_in_flight', inFlight: { leased: 1 } });
  const [, parameter = ''] = /add the query parameter (\S+) or/.exec(refusal.error) ?? [];
  const answer = await broker.client.request('DELETE', `${path}?${parameter}`);
  expect(expectJson(answer, 202)).toMatchObject({ state: 'draining' });
});
