// One broker for a test file: started before its tests, disposed after them. Tests stay apart by
// using queue names of their own.

import { afterAll, beforeAll, onTestFailed, beforeEach } from 'vitest';
import { MemberCluster } from '../e2e/cluster/harness/member-cluster.ts';
import type { MemberProcess } from '../e2e/cluster/harness/member-process.ts';
import { JOIN, MembershipRoutes } from '../e2e/cluster/harness/membership.ts';
import { metric } from '../upgrade/metric.ts';
import { BrokerProcess } from './broker-process.ts';
import type { BrokerOptions } from './broker-process.ts';
import { eventually } from './eventually.ts';
import type { HttpClient } from './http-client.ts';

const LOG_TAIL_CHARACTERS = 4000;
const JOIN_DEADLINE_MS = 60_000;

/** What tests of a file share. */
export interface SharedBroker<Process = BrokerProcess> {
  readonly process: Process;
  readonly client: HttpClient;
  /** A queue name that no other test of the file uses; `word` makes it readable. */
  queueName(word?: string): string;
}

/** Call at the top of a test file or a describe block. A failed test prints the broker's last log. */
export function useBroker(options: BrokerOptions = {}): SharedBroker {
  let broker: BrokerProcess | undefined;
  afterAll(() => broker?.dispose());
  return share(async () => (broker = await BrokerProcess.launch(options)));
}

/**
 * As {@link useBroker}, for a member with worker threads that forwards to a leader. A saturated machine causes no
 * election. Only a voter owns ephemeral partitions.
 */
export function useFollower({ env = {}, isVoter = false } = {}): SharedBroker<MemberProcess> {
  let cluster: MemberCluster | undefined;
  afterAll(() => cluster?.dispose());
  return share(async () => {
    const environment = { ...env, ...(isVoter && { QUEEN_RAFT_ELECTION_MS: '30000' }) };
    cluster = await MemberCluster.found({ size: 1, hasSpare: true, environment });
    const { process: follower, place } = cluster.spare!;
    await follower.start({ ...JOIN, QUEEN_HTTP_WORKERS: '2' });
    const routes = new MembershipRoutes(cluster.member(1).client, JOIN_DEADLINE_MS);
    await routes.addLearner(place);
    await follower.healthy();
    if (!isVoter) return follower;
    await routes.promote(place.id);
    const isOwner = async (): Promise<boolean> =>
      (await metric(follower, 'queen_ephemeral_owners')) === 2;
    await eventually('two owners', isOwner, JOIN_DEADLINE_MS);
    return follower;
  });
}

function share<Process extends BrokerProcess | MemberProcess>(
  launch: () => Promise<Process>,
): SharedBroker<Process> {
  let broker: Process | undefined;
  let queueCount = 0;
  const running = (): Process => {
    if (broker === undefined) throw new Error('the broker runs only while tests run');
    return broker;
  };
  beforeAll(async () => {
    broker = await launch();
  });
  beforeEach(() => {
    onTestFailed(() => {
      const tail = running().log.slice(-LOG_TAIL_CHARACTERS);
      process.stderr.write(`\nlast log of the broker:\n${tail}\n`);
    });
  });
  return {
    get process() {
      return running();
    },
    get client() {
      return running().client;
    },
    queueName(word = 'queue') {
      queueCount += 1;
      return `${word}-${queueCount}`;
    },
  };
}
