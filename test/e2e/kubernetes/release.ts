// A release of the chart: what an operator does to it, and what they wait for.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { runAsAdmin, runClient } from './clients.ts';
import { get, helm, kubectl, until } from './namespace.ts';

export const ROOT = join(import.meta.dirname, '../../..');

/** The chart, relative to a checkout. */
export const CHART = 'deploy/helm/queen-ts';

/** The chart's values for an image. */
function imageValues(image: string): string[] {
  return ['--set-string', image.replace(/^(.*):(.*)$/, 'image.repository=$1,image.tag=$2')];
}

export class Release {
  /** Also the name of its StatefulSet, service and secret. */
  readonly name: string;
  /** The image under test. */
  readonly image: string;
  /** The number of acknowledged messages by queue. */
  readonly stored: Record<string, number> = {};

  constructor(name: string, image: string) {
    this.name = name;
    this.image = image;
  }

  get selector(): string {
    return `app.kubernetes.io/name=queen-ts,app.kubernetes.io/instance=${this.name}`;
  }

  async install(values: string[], checkout = ROOT, image = this.image): Promise<void> {
    const all = ['resources.requests.cpu=100m', 'storage.size=1Gi', ...values].join();
    await helm('install', this.name, join(checkout, CHART), ...imageValues(image), '--set', all);
    await this.rolledOut();
  }

  /** Upgrades to this checkout's chart and image, with `values` on top of the earlier ones. */
  async upgrade(values: string, ...flags: string[]): Promise<void> {
    await helm(
      'upgrade',
      this.name,
      join(ROOT, CHART),
      '--reuse-values',
      ...imageValues(this.image),
      '--set',
      // An earlier chart had to be told of the secret that this one finds by its name.
      `jwt.existingSecret=,${values}`,
      ...flags,
    );
  }

  async pods() {
    return (await get('pods', '-l', this.selector)).items;
  }

  async podIds(): Promise<string[]> {
    return (await this.pods()).map(({ metadata }) => metadata.uid);
  }

  /** Resolves when every pod is of the newest revision and available. */
  async rolledOut(): Promise<void> {
    await until('the end of the rollout', async () => {
      const { metadata, spec, status } = await get('statefulset', this.name);
      const counts = [status.replicas, status.updatedReplicas, status.availableReplicas];
      if (
        status.observedGeneration !== metadata.generation ||
        counts.some((it) => it !== spec.replicas)
      )
        return false;
      const pods = await this.pods();
      return (
        pods.length === spec.replicas &&
        pods.every((it) => !it.metadata.deletionTimestamp && it.status.containerStatuses?.[0].ready)
      );
    });
  }

  /** Stops a member by giving its pod an image that cannot start. Returns a function that replaces the pod. */
  async takeDown(ordinal: number): Promise<() => Promise<unknown>> {
    const pod = `${this.name}-${ordinal}`;
    await kubectl('set', 'image', `pod/${pod}`, 'queen-ts=NO-IMAGE');
    await kubectl('wait', '--for=condition=Ready=false', `pod/${pod}`, '--timeout=2m');
    await until(
      'the budget',
      async () => (await get('pdb', this.name)).status.disruptionsAllowed === 0,
    );
    return () => kubectl('delete', 'pod', pod);
  }

  async deleteClaims(...ordinals: number[]): Promise<void> {
    await kubectl('delete', 'pvc', ...ordinals.map((it) => `data-${this.name}-${it}`));
  }

  async loseVolume(ordinal: number): Promise<void> {
    await kubectl('delete', 'pvc', `data-${this.name}-${ordinal}`, '--wait=false');
    await kubectl('delete', 'pod', `${this.name}-${ordinal}`);
  }

  /** The generated secrets that must outlive every scenario. */
  async secrets(): Promise<string> {
    const { items } = await get('secret', this.name, `${this.name}-jwt`);
    return JSON.stringify(items.map(({ data }) => data));
  }

  /** Runs the command line against the client service; resolves with its standard output. */
  cli(...args: string[]): Promise<string> {
    return runAsAdmin('queen-ts', ...args, '--url', `http://${this.name}:6632`);
  }

  /** Adds the node of a pod, and waits until it votes. */
  async addMember(ordinal: number): Promise<void> {
    const host = `${this.name}-${ordinal}.${this.name}-members`;
    await this.cli(
      'cluster',
      'add',
      String(ordinal + 1),
      '--raft',
      `${host}:7400`,
      '--http',
      `${host}:6632`,
    );
  }

  async membership() {
    return JSON.parse(await runClient('membership', this.name)).membership;
  }

  /** Fails unless the nodes of all pods vote, have never crashed, and have exactly the acknowledged messages. */
  async verify(stored = this.stored): Promise<void> {
    const pods = await this.pods();
    const ids = pods.map((_, ordinal) => ordinal + 1).join();
    await until(`the voters ${ids}`, async () => (await this.membership()).voters.join() === ids);
    for (const { metadata, status } of pods)
      assert.equal(status.containerStatuses[0].restartCount, 0, `${metadata.name} has restarted`);
    const hosts = pods.map(({ status: { podIP } }) => (podIP.includes(':') ? `[${podIP}]` : podIP));
    await runClient('verify', JSON.stringify(stored), ...hosts);
  }
}
