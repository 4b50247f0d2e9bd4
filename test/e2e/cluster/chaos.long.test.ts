// A short chaos run: every fault once, all histories judged. `npm run chaos` runs longer ones.

import { SeededRng } from '@queen-ts/base';
import { afterAll, expect, it, onTestFailed } from 'vitest';
import { testSeed } from '../../support/seeds.ts';
import { FAULTS } from './chaos/faults.ts';
import { foundChaosCluster } from './chaos/found.ts';
import { formatReport } from './chaos/report.ts';
import { isGreen, runChaos } from './chaos/run.ts';
import { WORKLOADS } from './chaos/workloads.ts';
import type { MemberCluster } from './harness/member-cluster.ts';

/** The faults take over six minutes on two slow cores that other tests share. */
const LIMIT_MS = 800_000;
const DEADLINE_MS = 1_000_000;
const LOG_TAIL_CHARACTERS = 4000;

let cluster: MemberCluster | undefined;

afterAll(async () => {
  await cluster?.dispose();
});

it(
  'three members keep every promise through every fault',
  async () => {
    const seed = testSeed();
    const rng = new SeededRng(seed);
    // One member has two HTTP worker threads, so that the run covers both kinds of node.
    const { cluster: members, kafkaAddresses } = await foundChaosCluster(0, 2);
    cluster = members;
    onTestFailed(() => {
      for (const id of members.members) {
        const tail = members.member(id).log.slice(-LOG_TAIL_CHARACTERS);
        process.stderr.write(`\nlast log of member ${id}:\n${tail}\n`);
      }
    });
    const report = await runChaos({
      cluster: members,
      kafkaAddresses,
      workloads: WORKLOADS.filter(({ isCostly }) => !isCostly),
      faults: FAULTS,
      durationMs: 0,
      roundMsMin: 250,
      limitMs: LIMIT_MS,
      rng,
      fork: () => new SeededRng(rng.u32()),
      onFault: () => {},
    });
    process.stderr.write(`\nseed ${seed}\n${formatReport(report)}\n`);
    expect(isGreen(report), formatReport(report)).toBe(true);
  },
  DEADLINE_MS,
);
