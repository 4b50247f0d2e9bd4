// The chart's release in a running control plane: what an operator does to it, and what they wait for.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { HttpClient } from '../support/http-client.ts';
import { CORE, NAMESPACE } from './api.ts';
import type { KeyValues, Resource } from './api.ts';
import type { ControlPlane } from './control-plane.ts';
import type { Kubelet } from './kubelet.ts';
import type { Run } from './run.ts';

/** Name of the release, and so of its StatefulSet, service and secret. */
export const RELEASE = 'queen-ts';

/** The root of this checkout. */
export const ROOT = join(import.meta.dirname, '../..');

/** The chart, relative to a checkout. */
export const CHART = 'deploy/helm/queen-ts';

const MEMBERSHIP = '/api/v1/system/raft/membership';

interface StatefulSet extends Resource {
  readonly spec: { readonly replicas: number };
  readonly status: {
    readonly observedGeneration?: number;
    readonly updatedReplicas?: number;
    readonly availableReplicas?: number;
  };
}

/** What a {@link Release} is built from. */
export interface ReleaseParts extends ControlPlane {
  readonly run: Run;
  readonly kubelet: Kubelet;
  readonly serviceUrl: string;
  readonly raftPort: number;
}

/** One release. */
export class Release {
  readonly parts: ReleaseParts;
  /** Talks to the client service. */
  readonly client: HttpClient;

  constructor(parts: ReleaseParts) {
    this.parts = parts;
    this.client = new HttpClient(parts.serviceUrl);
  }

  /** Upgrades to this checkout's chart, with `values` on top of the earlier ones. */
  async upgrade(values: string): Promise<void> {
    await this.parts.helm('upgrade', RELEASE, join(ROOT, CHART), '--reuse-values', '--set', values);
  }

  /** Resolves when every pod is of the newest revision and available. */
  async rolledOut(): Promise<void> {
    const { run, api, kubelet } = this.parts;
    const path = `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${RELEASE}`;
    await run.until('the end of the rollout', async () => {
      const { metadata, spec, status } = (await api.get<StatefulSet>(path))!;
      return (
        status.observedGeneration === metadata.generation &&
        status.updatedReplicas === spec.replicas &&
        status.availableReplicas === spec.replicas &&
        kubelet.workers.every(({ isUp, isTerminating }) => isUp && !isTerminating)
      );
    });
  }

  /** The token that members authenticate with. */
  async token(): Promise<string> {
    const secret = await this.parts.api.get<KeyValues>(`${CORE}/secrets/${RELEASE}`);
    return atob(secret!.data['raft-token']!);
  }

  /** Removes the member of a pod. */
  async removeMember(ordinal: number): Promise<void> {
    await this.#change('DELETE', `members/${ordinal + 1}`);
  }

  /** Adds the node of a pod as a learner. */
  async addLearner(ordinal: number): Promise<void> {
    const host = `${RELEASE}-${ordinal}.${RELEASE}-members`;
    const learner = {
      id: ordinal + 1,
      raft: `${host}:${this.parts.raftPort}`,
      http: `${host}:6632`,
    };
    await this.#change('POST', 'learners', learner);
  }

  /** Promotes the learners of these pods, and checks that every pod is a voter then. */
  async promote(ordinals: readonly number[]): Promise<void> {
    await this.#change('POST', 'promote', { ids: ordinals.map((ordinal) => ordinal + 1) });
    const { voters } = JSON.parse(await this.#change('GET', '')).membership as { voters: number[] };
    assert.deepEqual(
      voters,
      this.parts.kubelet.workers.map((_, ordinal) => ordinal + 1),
    );
  }

  /** Membership changes are idempotent: repeats one until it succeeds. */
  async #change(method: string, route: string, body?: object): Promise<string> {
    const path = route === '' ? MEMBERSHIP : `${MEMBERSHIP}/${route}`;
    const options = body === undefined ? {} : { body: JSON.stringify(body) };
    let last = 'no response';
    const attempt = async (): Promise<string | false> => {
      const response = await this.client.request(method, path, options).catch(() => undefined);
      last = response?.text ?? last;
      return response?.status === 200 && response.text;
    };
    return this.parts.run.until(`${method} ${path}`, attempt).catch((error: unknown) => {
      throw new Error(`${method} ${path}: ${last}`, { cause: error });
    });
  }
}
