// Seeds the nodes of a standby and runs the product's `Standby` in each. It stands in for the HTTP between the sites.

import { formatUuid } from '@queen-ts/base';
import { BackupSource, HoldWriter, IncrementSource } from '@queen-ts/cluster';
import { LINK_HOLD_PREFIX } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { SourceError, Standby } from '@queen-ts/server';
import { SimLogStore } from '../nodes/log-store.ts';
import { Process } from '../nodes/process.ts';
import type { SimNode } from '../nodes/sim-node.ts';
import { linkOf, Silence, submit, tolerate } from './site.ts';
import type { Serve, Site } from './site.ts';

const SILENCE_US = 1_500_000;
const SEED_US = 10_000_000;

export class Link {
  /** The mirrors that cannot reach the source. */
  readonly cutIds = new Set<number>();
  readonly #source: Site;
  readonly #standby: Site;

  constructor(source: Site, standby: Site) {
    this.#source = source;
    this.#standby = standby;
  }

  /** Installs a backup of the source on an empty node, and starts the node. */
  async seed(node: SimNode): Promise<void> {
    const backup = await this.#source
      .ask(this.#source.leaderId, SEED_US, async (_broker, deadlineUs, process) => {
        const open = await new BackupSource(partsOf(process)).open(deadlineUs, holdOf(node));
        const pieces: Uint8Array[] = [];
        for (let piece = await open.next(); piece; piece = await open.next()) pieces.push(piece);
        await open.close();
        return { ...open, pieces };
      })
      .catch(tolerate);
    if (backup === undefined) return this.seed(node);
    const { disk, world, clock } = node;
    const process = new Process(node, 0);
    process.log = new SimLogStore(disk, process, process.latch, world);
    await process.log.openStore();
    const incoming = await process.snapshots.receive();
    for (const piece of backup.pieces) await incoming.accept(piece);
    const { position } = await incoming.finish();
    await disk.save(process, { term: position.term, votedFor: 0, commitIndex: 0 });
    await process.log.install(position);
    disk.dataVersion = backup.dataVersion;
    disk.mirrorFile = { sourceId: backup.clusterId!, seededAtUs: clock.wallUs() };
    node.onOpened = (opened) => this.#attach(opened);
    node.start();
  }

  #attach(process: Process): void {
    const { id, disk, clock, world } = process.host;
    if (disk.mirrorFile === undefined) return;
    const urls = this.#source.cluster.nodes.map((node) => String(node.id));
    const note = (...parts) => world.trace.add(() => `node ${id}: ${parts.at(-1)}`);
    process.standby = new Standby({
      local: process.broker!,
      file: disk.mirrorFile,
      save: (file) => process.latch.write(() => disk.saveMirrorFile(process, file)),
      directory: { identity: disk },
      source: { urls, name: String(id) },
      connect: () => ({ urls, ...this.#clientOf(process) }),
      freeBytes: () => Infinity,
      clock,
      scheduler: process,
      log: { info: note, warn: note, error: note },
    });
    process.standby.attach({ encryption: { readKeyIds: [] }, monitor: this.monitorOf(process) });
  }

  #clientOf(mirror: Process) {
    const source = this.#source;
    const ask = async <T>(url: string, serve: Serve<T>): Promise<T> => {
      const checkLink = async (): Promise<void> => {
        if (!this.cutIds.has(mirror.host.id)) return;
        await source.pause(source.dice.below(SILENCE_US / 4));
        throw new Silence();
      };
      try {
        await checkLink();
        const response = source.ask(Number(url), SILENCE_US, serve);
        await response.then(checkLink, checkLink);
        return await response;
      } catch (error) {
        throw new SourceError(`${url}: ${String(error)}`, error instanceof BrokerError);
      } finally {
        await mirror.host.disk.turn(mirror);
      }
    };
    return {
      facts: (url) =>
        ask(url, async (broker) => ({
          clusterId: formatUuid(broker.replica.settings.identity!.clusterId),
          fenced: broker.status().site?.fence !== undefined,
        })),
      fence: (url, _sourceId, successor) =>
        ask(url, (broker, deadlineUs) => {
          const fence = { isFenced: true, successors: [successor], isForced: false };
          return submit(broker, deadlineUs, { kind: 'setFence', ...fence });
        }),
      entries: (url, afterIndex, storedIndex) =>
        ask(url, async (_broker, _deadlineUs, process) => {
          const entries: Entry[] = [];
          const header = await new IncrementSource(partsOf(process)).readForMirror(
            { afterIndex, storedIndex, hold: holdOf(mirror.host) },
            (entry) => void entries.push(entry),
          );
          return { header: { ...header, keyIds: [] }, entries };
        }),
    };
  }

  /** The calls between the nodes of the standby. */
  monitorOf(process: Process) {
    const { host } = process;
    const { nodes } = this.#standby.cluster;
    const ask = (to, _kind, query) => {
      const serve = async () => {
        const callee = nodes[to - 1]!.process!;
        return { ...(await callee.standby?.respond(query)), status: linkOf(callee) };
      };
      if (to === host.id) return serve();
      return host
        .callPeer(process, { to, serve, deadlineUs: host.clock.monotonicUs() + SILENCE_US })
        .catch((error) => Promise.reject(new BrokerError('timeout', String(error))));
    };
    const gather = async (kind, query) => {
      const all = await Promise.all(
        nodes.map(async ({ id }) => ({
          nodeId: id,
          report: await ask(id, kind, query).catch(tolerate),
        })),
      );
      const nodesMissing = all.filter(({ report }) => !report).map(({ nodeId }) => nodeId);
      return { reports: all.filter(({ report }) => report), nodesMissing };
    };
    return { ask, gather };
  }
}

function holdOf({ id }: { readonly id: number }): string {
  return `${LINK_HOLD_PREFIX}${id}`;
}

function partsOf(process: Process) {
  const { broker, host, checkpoints, snapshots } = process;
  const parts = { broker: broker!, local: broker!, clock: host.clock, scheduler: process };
  return { ...parts, checkpoints, snapshots, holds: new HoldWriter(parts) };
}
