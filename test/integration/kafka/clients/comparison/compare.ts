// Sends the same requests to Apache Kafka and to us, and fails on every difference that is not accepted.

import { inspect } from 'node:util';
import type { Stage } from '@queen-ts/bench/stage';
import { startApacheKafka } from '../targets.ts';
import type { StartTarget } from '../targets.ts';
import { ACCEPTED } from './accepted.ts';
import { aclsAndInternalTopics, cluster, configs, topics } from './admin-cases.ts';
import { consumerMembers, mixedMembers, staticConsumers } from './consumer-cases.ts';
import { commits, joins, rebalance, staticMembers } from './group-cases.ts';
import { deletedRecords, reads, refusedBatches, roundTrips, sequences } from './record-cases.ts';
import { Session } from './session.ts';

/** Later cases use the topics of earlier ones. */
const CASES = [
  [cluster, topics, configs],
  [roundTrips, refusedBatches, sequences, reads, deletedRecords],
  [commits, joins, rebalance, staticMembers, aclsAndInternalTopics],
  [consumerMembers, staticConsumers, mixedMembers],
].flat();

const FIELDS_SHOWN = 8;

export async function compare(stage: Stage, start: StartTarget): Promise<string> {
  const faults: string[] = [];
  const run = async (name: string, startTarget: StartTarget) => {
    const session = new Session((await startTarget(stage, 'single')).address);
    for (const send of CASES) {
      await send(session).catch((error) => faults.push(`${name}, ${send.name}: ${inspect(error)}`));
    }
    return session.exchanges;
  };
  const [theirs, ours] = [await run('Kafka', startApacheKafka), await run('we', start)];

  const unused = new Set(start === startApacheKafka ? [] : ACCEPTED);
  let sameCount = 0;
  for (const [name, their] of theirs) {
    const our = ours.get(name);
    if (our === undefined) continue;
    const paths = [...new Set([...their.keys(), ...our.keys()])];
    const differing = paths.filter((path) => their.get(path) !== our.get(path));
    if (differing.length === 0) sameCount += 1;
    const lines = differing.flatMap((path) => {
      const rule = ACCEPTED.find(
        (it) =>
          it.where.test(`${name}: ${path}`) && it.ours?.test(our.get(path) ?? 'absent') !== false,
      );
      if (rule === undefined)
        return `  ${path}: Kafka ${shown(their.get(path))}, we ${shown(our.get(path))}`;
      unused.delete(rule);
      return [];
    });
    if (lines.length > FIELDS_SHOWN) lines.splice(FIELDS_SHOWN, Infinity, '  …');
    if (lines.length > 0) faults.push([name, ...lines].join('\n'));
  }
  for (const { why } of unused) faults.push(`accepted, but no longer seen: ${why}`);
  if (faults.length > 0) throw new Error(`${faults.length} differences\n${faults.join('\n')}`);
  return `${theirs.size} requests: ${sameCount} equal, the rest in ${ACCEPTED.length} accepted ways`;
}

function shown(value = 'absent'): string {
  return value.length > 100 ? `${value.slice(0, 100)}…` : value;
}
