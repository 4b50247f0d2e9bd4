// Walks the route list. With an owner's real names and ids, an outsider gets the response that it would
// get if the owner's data did not exist, and changes none of it; the same request works for the owner.

import { isLongSuite } from '@queen-ts/base/testing';
import { TestMembers } from '@queen-ts/cluster/testing';
import { dump } from '@queen-ts/engine/testing';
import { beforeAll, describe, expect, test } from 'vitest';
import { ROUTES } from '../index.ts';
import { routeCiphers } from '../../security/encryption/route-cipher.ts';
import { CALLER_CONFIG, memberSender, senderOf } from '../../testing/callers.ts';
import type { Caller, Send } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import {
  CASES,
  createOwnedData,
  OF_KAFKA,
  OVER_TIME,
  OWNED_QUEUES,
  OWNER_READS,
  SECRET,
  WITHOUT_DATA,
} from '../../testing/isolation-cases.ts';

interface Node {
  send: Send;
  /** The stored rows, once the partitions of deleted queues are gone. */
  rows: () => Promise<string[]>;
}

function singleNode(): Node {
  const { edge, driver } = engineEdge(CALLER_CONFIG);
  driver.checksRows = false;
  const rows = async () => {
    driver.cycle(() => driver.engine.planHousekeeping(1000));
    return dump(driver.replica);
  };
  return { send: senderOf(edge), rows };
}

async function follower(): Promise<Node> {
  const cluster = await TestMembers.start({}, {}, routeCiphers(CALLER_CONFIG));
  const member = cluster.followers[0];
  const rows = async () => {
    const { engine } = member.local.replica;
    do await cluster.time.pass(10_000);
    while (engine.counters().partitionsToRemove > 0);
    expect(cluster.failures).toEqual([]);
    return dump(engine);
  };
  return { send: memberSender(cluster, member), rows };
}

const GRANTED = ['ord*', 'jobs', 'chat', 'topic', 'other'];
const NEAR_MISSES = ['other', 'order', 'orders.*', '*s', 'Jobs', 'chat?'];

const PAIRS: [string, Caller, Caller, () => Node | Promise<Node>][] = [
  ['another tenant', { tenant: 'a' }, { tenant: 'b' }, singleNode],
  ['a token without the grant', { queues: GRANTED }, { queues: NEAR_MISSES }, singleNode],
  ['the default tenant', { tenant: 'a' }, {}, singleNode],
  ['a tenant, against the default tenant', {}, { tenant: 'b' }, singleNode],
  [
    "another tenant's token with the same grants, through a follower",
    { tenant: 'a', queues: GRANTED },
    { tenant: 'b', queues: GRANTED },
    follower,
  ],
];

const REQUESTS = Object.entries(CASES).flatMap(([id, calls]) =>
  calls.map((callOf, i) => ({ name: calls.length > 1 ? `${id} ${i + 1}` : id, callOf })),
);

/** Without what differs from run to run: ids, versions, receipts, log positions, times and ages. */
function stable({ status, text }: { status: number; text: string }): string {
  return `${status} ${text}`
    .replaceAll(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, 'ID')
    .replaceAll(/("(?:version|token|expect)"):[1-9]\d*/g, '$1')
    .replace(/"next":\d+,"applied":\d+/, 'END')
    .replaceAll(/r1\.[\w.-]+/g, 'RECEIPT')
    .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME')
    .replaceAll(/("\w*(?:TimeLag|Ms)"):[\d.]+/g, '$1');
}

test('every tenant-scoped route has a case', () => {
  const scoped = ROUTES.filter(({ scope }) => scope === 'tenant').map(({ id }) => id);
  expect([...Object.keys(CASES), ...WITHOUT_DATA, ...OF_KAFKA, ...OVER_TIME].toSorted()).toEqual(
    scoped.toSorted(),
  );
});

const CHOSEN = isLongSuite() ? PAIRS : PAIRS.slice(0, 1);
const CHOSEN_REQUESTS = REQUESTS.filter((_, i) => isLongSuite() || i % 8 === 0);

describe.each(CHOSEN)('the outsider is %s', (_, owner, outsider, start) => {
  let node: Node;
  beforeAll(async () => {
    node = await start();
    // From the first queue of a tenant on, `cellBytes` counts only the caller's queues.
    await node.send({ tenant: 'c' }, ['GET', '/ephemeral/pop?queue=c&wait=false']);
  });

  async function ask(...call) {
    const { status, text } = await node.send(owner, call);
    expect(status, text).toBeLessThan(300);
    return text === '' ? undefined : JSON.parse(text);
  }

  async function deleteEverything() {
    for (const { tenant } of [owner, outsider]) {
      for (const queue of [...OWNED_QUEUES, 'topic', 'other']) {
        await node.send({ tenant }, ['DELETE', `/resources/queues/${queue}`]);
      }
      await node.send({ tenant }, ['DELETE', '/ephemeral/queue/chat']);
      for (const { queue } of JSON.parse((await node.send({ tenant }, ['GET', '/jobs'])).text).jobs)
        await node.send({ tenant }, ['DELETE', `/jobs?queue=${queue}`]);
      const timers = JSON.parse((await node.send({ tenant }, ['GET', '/timers/orders'])).text);
      for (const { timerKey } of timers.rows)
        await node.send({ tenant }, ['DELETE', `/timers/orders/${timerKey}`]);
      for (const name of ['nightly', 'paused'])
        await node.send({ tenant }, ['DELETE', `/schedules/${name}`]);
      await node.send({ tenant }, ['DELETE', '/streams/v1/queries/totals']);
      await node.send({ tenant }, ['DELETE', '/pools/llm']);
      for (const key of ['orders/k', 'queen-locks/jobs%230'])
        await node.send({ tenant }, ['DELETE', `/kv/${key}`]);
    }
  }

  async function ownerView() {
    const view = [];
    for (const path of OWNER_READS) view.push(stable(await node.send(owner, ['GET', path])));
    return view;
  }

  const storedRows = async () =>
    (await node.rows()).filter((row) => !/^(next|requests) /.test(row));

  test.each(CHOSEN_REQUESTS)('$name', async ({ name, callOf }) => {
    await deleteEverything();
    const ids = await createOwnedData(ask);
    const call = callOf(ids);
    if (name === 'unblockJobs') {
      const entries = [{ kind: 'blocked', error: { name: 'Error', message: 'no' }, delayMs: 1e9 }];
      const item = { id: 'running', leaseId: ids.running.leaseId, entries, suspend: true };
      await ask('POST', '/jobs/steps', { jobs: [item] });
    }
    const rows = await storedRows();
    const view = await ownerView();

    const outside = await node.send(outsider, call);
    expect(outside.text).not.toMatch(new RegExp(`${SECRET}|\\\\udc00|\uFFFD`));
    const rowsKept = new Set(await storedRows());
    expect(rows.filter((row) => !rowsKept.has(row))).toEqual([]);
    expect(await ownerView()).toEqual(view);
    // The budget is not divided by grants, so only a token for all queues may read it.
    if (call[1] === '/resources/state-budget' && owner.queues !== undefined)
      return expect([outside.status, (await node.send(owner, call)).status]).toEqual([403, 403]);
    const namesQueue = /\b(orders|jobs|chat|topic)\b/.test(
      JSON.stringify(call).replace('"/jobs', '').replace('"jobs":', ''),
    );
    expect(outside.status === 403).toBe(namesQueue && outsider.queues === NEAR_MISSES);

    const own = await node.send(owner, call);
    expect(own.status, own.text).toBeLessThan(300);
    expect(own.text).not.toMatch(/"success":false|\\udc00|\uFFFD/);
    const rowsAfter = new Set(await storedRows());
    const hasEffect = rows.some((row) => !rowsAfter.has(row)) || call[1] === '/ephemeral/push';
    if (!hasEffect) expect(stable(own)).not.toBe(stable(outside));

    await deleteEverything();
    expect(stable(outside)).toBe(stable(await node.send(outsider, call)));
  });
});
