// One worker thread as the core thread sees it, from its start to its exit.

import { unreachable } from '@queen-ts/base';
import { extname } from 'node:path';
import type { Duplex } from 'node:stream';
import { Worker } from 'node:worker_threads';
import type { Level, Logger } from 'pino';
import type { Edge } from '../../edge.ts';
import type { JoinedBytes } from '../batch-codec.ts';
import { Channel } from '../channel.ts';
import { memoryOf } from '../rings.ts';
import type { Rings } from '../rings.ts';
import { BrokerService } from './broker-service.ts';
import type { ClusterFacts, ToCore, ToWorker, WorkerSettings } from './messages.ts';
import { releaseLimits } from '../../http/budgets/shared-limits.ts';
import { addReport, EMPTY_REPORT } from './thread-counters.ts';
import { Tunnels } from './tunnel.ts';
import type { ReportInternalError } from '@queen-ts/cluster';

/** Beside this module, as source and in every bundle. */
const ENTRY = new URL(`edge-worker${extname(import.meta.filename)}`, import.meta.url);

/** What a link needs from its node. */
export interface LinkHost {
  readonly settings: Omit<WorkerSettings, 'thread' | 'rings'>;
  readonly rings: Rings;
  readonly log: Logger;
  readonly crash: (error: unknown) => void;
  readonly onInternalError: ReportInternalError;
  /** Serves HTTP on a tunnel. */
  readonly accept: (tunnel: Duplex) => void;
  readonly onRefused: () => void;
  /** The worker has fetched a changed JWKS. */
  readonly onKeySet: (text: string) => void;
  /** Called before responses leave, so that changed facts can reach the other workers first. */
  readonly beforeFlush: () => void;
}

/** Starts a worker and serves its calls. */
export class WorkerLink {
  /** Resolves when the thread has exited, with the reason. */
  readonly exited: Promise<Error>;
  readonly thread: number;
  readonly #host: LinkHost;
  readonly #worker: Worker;
  readonly #channel: Channel<ToWorker<JoinedBytes>, ToCore>;
  readonly #tunnels: Tunnels;
  readonly #loaded = Promise.withResolvers<undefined>();
  readonly #listening = Promise.withResolvers<undefined>();
  #serving: { readonly edge: Edge; readonly service: BrokerService } | undefined;
  #report = EMPTY_REPORT;
  /** The report that was requested and has not arrived, and the one to request after it. */
  #requested: PromiseWithResolvers<undefined> | undefined;
  #following: Promise<undefined> | undefined;

  constructor(host: LinkHost, thread: number) {
    const rings = { entries: host.rings.entries.forOwner(), calls: host.rings.calls.forOwner() };
    const settings: WorkerSettings = { ...host.settings, thread, rings: memoryOf(rings) };
    this.#host = host;
    this.thread = thread;
    this.#worker = new Worker(ENTRY, { name: 'edge', workerData: settings });
    this.#channel = new Channel(this.#worker, {
      rings,
      borrows: true,
      receive: (message) => this.#receive(message),
      // Outcomes settle in microtasks. A tick runs after all of them, and before the next planning cycle.
      defer: (flush) =>
        process.nextTick(() => {
          host.beforeFlush();
          flush();
        }),
    });
    this.#tunnels = new Tunnels(this.#channel, host.accept);
    let failure: Error | undefined;
    this.#worker.on('error', (error: Error) => (failure = error));
    this.exited = new Promise((resolve) => {
      this.#worker.once('exit', (code) => {
        // Node has delivered the worker's last batches by now.
        this.#channel.close();
        for (const ring of Object.values(rings)) ring.releaseOwned();
        releaseLimits(settings.limitMemory, thread);
        this.#serving?.service.close();
        this.#tunnels.destroyAll();
        this.#requested?.resolve(undefined);
        resolve(failure ?? new Error(`the thread exited with code ${code}`));
      });
    });
  }

  /** Its push budget, as of its last report. */
  get admission(): { readonly usedBytes: number; readonly waiterCount: number } {
    return this.#report;
  }

  /** Resolves when the worker has loaded its code; rejects if it exits before. */
  loaded(): Promise<void> {
    return this.#unlessExited(this.#loaded.promise);
  }

  /** Resolves when the worker accepts connections; rejects if it exits before. */
  listen(host: string, port: number): Promise<void> {
    this.#channel.send({ kind: 'listen', host, port });
    return this.#unlessExited(this.#listening.promise);
  }

  /** Lets the worker run its own routes against `edge`, with these facts. */
  serve(edge: Edge, facts: ClusterFacts): void {
    this.#serving ??= {
      edge,
      service: new BrokerService(edge, this.#channel, this.#host.rings.calls),
    };
    // In one batch, so that no request finds the worker serving without the keys.
    this.#channel.send({ kind: 'facts', facts }, true);
    const text = edge.accessControl.authenticator?.keySet?.text;
    if (text !== undefined) this.#channel.send({ kind: 'keySet', text });
    this.#channel.flush();
  }

  /** Sends a message that the worker keeps, without waiting for the end of the turn. */
  sendNow(message: ToWorker<never>): void {
    this.#channel.send(message, true);
    this.#channel.flush();
  }

  /** Resolves when everything that the worker counted before this call is in the node's counters. */
  collect(): Promise<undefined> {
    if (this.#requested !== undefined) {
      this.#following ??= this.#requested.promise.then(() => {
        this.#following = undefined;
        return this.collect();
      });
      return this.#following;
    }
    this.#requested = Promise.withResolvers();
    this.#channel.send({ kind: 'requestReport' });
    return this.#requested.promise;
  }

  /** Ends the thread at once, and with it its connections. */
  terminate(): void {
    void this.#worker.terminate();
  }

  async #unlessExited(event: Promise<undefined>): Promise<void> {
    const failure = await Promise.race([event, this.exited]);
    if (failure !== undefined) throw failure;
  }

  #receive(message: ToCore): void {
    switch (message.kind) {
      case 'submit':
      case 'pop':
      case 'cancel':
      case 'release':
      case 'readReceiptKeys':
      case 'readKeys':
      case 'readPages':
      case 'countWatcher':
        return this.#serving!.service.receive(message);
      case 'tunnel':
        return this.#tunnels.receive(message);
      case 'report':
        return this.#takeReport(message);
      case 'log':
        return this.#writeLog(message.line);
      case 'connectionRefused':
        return this.#host.onRefused();
      case 'keySet':
        return this.#host.onKeySet(message.text);
      case 'loaded':
        return this.#loaded.resolve(undefined);
      case 'listening':
        return this.#listening.resolve(undefined);
      case 'closed':
        return this.terminate();
      case 'internalError': {
        const error = Object.assign(new Error(message.message), { stack: message.stack });
        return this.#host.onInternalError({ site: 'request', work: message.work, error });
      }
      default:
        return unreachable(message);
    }
  }

  #takeReport({ report, isRequested }: Extract<ToCore, { kind: 'report' }>): void {
    if (this.#serving !== undefined) addReport(this.#serving.edge, report, this.#report);
    this.#report = report;
    if (!isRequested) return;
    this.#requested?.resolve(undefined);
    this.#requested = undefined;
  }

  #writeLog(line: string): void {
    const { log } = this.#host;
    const { level, msg, ...fields } = JSON.parse(line) as { level: number; msg: string };
    log[log.levels.labels[level] as Level](fields, msg);
  }
}
