// Finds the elections that no fault has provoked: the term must not change between two faults that hit the leader.

import { eventually } from '../../../support/eventually.ts';
import { expectJson } from '../../../support/http-client.ts';
import type { MemberCluster } from '../harness/member-cluster.ts';
import { Findings } from '../history/verdict.ts';
import type { NamedVerdict, Workload } from '../workloads/workload.ts';

/** It judges from the end of the first such fault, which is the upgrade. */
export class Elections implements Workload {
  readonly reads = [];
  readonly #cluster: MemberCluster;
  readonly #findings = new Findings();
  #term: number | undefined;

  constructor(cluster: MemberCluster) {
    this.#cluster = cluster;
  }

  /** Runs a fault that may cause elections, until the cluster is healthy again. */
  async provoke<T>(inject: () => Promise<T>): Promise<T> {
    await this.#check();
    const result = await inject();
    await this.#cluster.healthy();
    this.#term = await this.#readTerm();
    return result;
  }

  async prepare(): Promise<void> {}
  async run(): Promise<void> {}
  async settle(): Promise<void> {}

  async judge(): Promise<readonly NamedVerdict[]> {
    await this.#check();
    return [
      { checker: 'no unprovoked election', ...this.#findings.verdict({ term: this.#term ?? 0 }) },
    ];
  }

  async #check(): Promise<void> {
    if (this.#term === undefined) return;
    const term = await this.#readTerm();
    this.#findings.expect(term === this.#term, () => `the term rose from ${this.#term} to ${term}`);
  }

  #readTerm(): Promise<number> {
    return eventually('the term', async () => {
      const { client } = this.#cluster.member(await this.#cluster.electedLeader());
      return expectJson(await client.request('GET', '/api/v1/raft/status'), 200).term;
    });
  }
}
