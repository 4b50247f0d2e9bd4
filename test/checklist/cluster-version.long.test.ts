// While a member of the last release may be in the cluster, no route writes an effect that the frozen
// histories up to its version lack. A command that names too low a cluster version fails here.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestMembers } from '@queen-ts/cluster/testing';
import { CLUSTER_VERSION_MIN, EntryHeadReader } from '@queen-ts/protocol';
import { CALLER_CIPHERS, memberSender } from '@queen-ts/server/testing';
import { expect, it } from 'vitest';
import { parseHistory } from '../upgrade/histories/history-file.ts';
import { createData, WRITES } from './every-route.ts';

const FOLDER = join(import.meta.dirname, '../upgrade/histories');

const RELEASED = readdirSync(FOLDER)
  .filter(
    (name) =>
      name.endsWith('.history') && parseInt(/\d+/.exec(name)![0], 10) <= CLUSTER_VERSION_MIN,
  )
  .map((name) => parseHistory(readFileSync(join(FOLDER, name), 'utf8')));

function kindsIn(entries): Set<number | string> {
  const kinds = new Set<number | string>();
  for (const { head } of entries.filter((entry) => entry.head.length > 0)) {
    const reader = new EntryHeadReader(head);
    for (let effect = reader.next(); effect !== undefined; effect = reader.next()) {
      kinds.add(effect.kind);
    }
  }
  return kinds;
}

it('at the oldest cluster version that serves', async () => {
  const known = kindsIn(RELEASED.flatMap(({ entries }) => entries));
  for (const { name, callOf } of WRITES) {
    const cluster = await TestMembers.start({ 3: CLUSTER_VERSION_MIN }, {}, CALLER_CIPHERS);
    const { log } = cluster.disks.get(1);
    const from = log.lastIndex + 1;
    const asAnyone = memberSender(cluster, cluster.followers[0]);
    const send = (call) => asAnyone({}, call);
    // The oldest cluster version refuses the data of later features, so a request may also miss what it acts on.
    const { status, text } = await send(callOf(await createData(send, { mayFail: true })));
    expect(status < 500 || text.includes('"cluster_version"'), `${name}: ${text}`).toBe(true);
    const written = kindsIn(
      log.entries({ from, toExclusive: log.lastIndex + 1, maxBytes: Infinity }),
    );
    expect(written.size).toBeGreaterThan(0);
    expect([...written.difference(known)], name).toEqual([]);
    expect(cluster.failures).toEqual([]);
  }
});
