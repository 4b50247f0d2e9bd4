// A cluster remembers where its history left that of its former source. Readers of that source hold positions on
// both sides of the cut.

import assert from 'node:assert/strict';
import { eventually } from '../../../support/eventually.ts';
import type { HttpClient } from '../../../support/http-client.ts';
import { send, write } from '../contents.ts';
import { Deployment } from '../deployment.ts';
import { SOURCE_SETTINGS, standbySettings, untilCopied } from '../standby.ts';

const QUEUE = 'archived';

/** Where a watch and a feed were after a message. */
interface Position {
  readonly watch: string;
  readonly feed: { readonly from: number; readonly clusterId: string };
}

/** The standby had the message `kept` when it was promoted, and lacked `lost`. */
export interface Cut {
  readonly partition: string;
  readonly kept: Position;
  readonly lost: Position;
}

/** Kills the standby once it has all of its source, and then writes one more message to the source. */
export async function cutOff(
  standby: Deployment,
  source: Deployment,
  partition: string,
): Promise<Cut> {
  const { client } = source.nodes[0]!;
  const mark = async (payload: string): Promise<Position> => {
    await client.push([{ queue: QUEUE, partition, payload }]);
    const feed = await send(client, { path: '/api/v1/feed', body: {} });
    const { next, clusterId } = feed as { next: number; clusterId: string };
    const ids = (await watch(client, partition, '')).match(/(?<=^id: ).*/gm)!;
    return { watch: ids.at(-1)!, feed: { from: next, clusterId } };
  };
  const kept = await mark('kept');
  await untilCopied(standby, source);
  await standby.kill();
  return { partition, kept, lost: await mark('lost') };
}

/** Starts a standby whose source is down, promotes it, and kills it. */
export async function promoteAlone(standby: Deployment, source: Deployment): Promise<void> {
  await standby.start(standbySettings(source));
  const { client } = standby.nodes[0]!;
  await eventually('the promotion', () =>
    write(client, 'POST', '/api/v1/system/link/promote', {}).then(() => true),
  );
  for (const node of standby.nodes) {
    await eventually('a writable node', async () => {
      return (await node.client.request('GET', '/health/writable')).status === 200;
    });
  }
  await standby.kill();
}

/** Makes an empty deployment the promoted standby of a node that is gone. */
export async function descend(deployment: Deployment, checkout: string): Promise<Cut> {
  const ancestor = await Deployment.create(1, checkout);
  try {
    await ancestor.start(SOURCE_SETTINGS);
    await deployment.start(standbySettings(ancestor));
    const cut = await cutOff(deployment, ancestor, 'first-cut');
    await ancestor.kill();
    await promoteAlone(deployment, ancestor);
    return cut;
  } finally {
    await ancestor.dispose();
  }
}

/** Only the readers beyond the cut are reset. */
export async function expectCut(client: HttpClient, { partition, kept, lost }: Cut): Promise<void> {
  await client.push([{ queue: QUEUE, partition, payload: 'new' }]);
  const seenFrom = async (position: Position): Promise<unknown[]> => {
    const { status, text } = await client.post('/api/v1/feed', { ...position.feed, maxRecords: 1 });
    const events = await watch(client, partition, position.watch);
    return [JSON.parse(text).code ?? status, ...events.match(/\b(reset|kept|lost|new)\b/g)!];
  };
  assert.deepEqual(await seenFrom(kept), [200, 'new']);
  assert.deepEqual(await seenFrom(lost), ['feed_reset', 'reset', 'kept', 'new']);
}

async function watch(client: HttpClient, partition: string, after: string): Promise<string> {
  const path = `/api/v1/watch/queue/${QUEUE}/partition/${partition}?wait=false&after=${after}`;
  return (await client.request('GET', path)).text;
}
