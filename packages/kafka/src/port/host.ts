// What the port needs from the server: the broker, logins, encryption and a memory budget. The server implements these
// with the code that HTTP uses, so the same rules hold on both ports.

import type { Caller, Clock, Rng, UuidMinter } from '@queen-ts/base';
import type {
  Broker,
  CredentialSource,
  HostPort,
  NodeView,
  RequestOptions,
  Scheduler,
} from '@queen-ts/cluster';
import type { Access, Outcome, PayloadOpener, ProduceCommand } from '@queen-ts/protocol';
import type { Rendered } from '../fetch/render-lanes.ts';
import type { RenderTask } from '../fetch/render-task.ts';
import type { DecodeResult, DecodeTask } from '../produce/decode-task.ts';
import type { KafkaSettings } from './settings.ts';

/** The access levels of the HTTP API. */
export type Role = 'write-only' | 'read-only' | 'read-write' | 'admin';

/** One caller's access to the broker. Without authentication, all connections share one. */
export interface Session {
  /** Limited to the caller's tenant and grants, for commands and for reads. */
  readonly broker: Broker;
  /** Undefined for the default tenant without grants. */
  readonly access: Access | undefined;
  /** Whose shares of the budgets the requests use. */
  readonly caller: Caller;
  /** The token's `sub`, which is stored with each message. */
  readonly subject: string | null;
  readonly encryption: {
    /** Submits messages, sealed if their queue encrypts. */
    submit(command: ProduceCommand, options: RequestOptions): Promise<Outcome>;
    readonly opener: PayloadOpener;
  };
  /** Wall time at which the token is no longer accepted; Infinity if it never expires. */
  readonly expiresAtUs: number;
  hasRole(role: Role): boolean;
}

/** The part of the memory budget that one request holds. */
export interface Reservation {
  readonly bytes: number;
  /** If false, `widen` rejects with `overloaded` after a while. */
  waitsIndefinitely: boolean;
  /** Takes `bytes` in all. Returns undefined if they are there at once. */
  widen(bytes: number): Promise<void> | undefined;
  /** Takes `bytes` in all without waiting; false if there is no room. */
  widenNow(bytes: number): boolean;
  release(): void;
}

/** The subset of pino that the port uses. */
export type Log = Readonly<
  Record<'debug' | 'info' | 'warn' | 'error', (fields: object, message: string) => void>
>;

/** Runs the functions of `tasks.ts` on other threads. A task rejects with `shutting_down` if its thread ends. */
export interface TaskRunner {
  decode(task: DecodeTask): Promise<DecodeResult[]>;
  /** Takes the task's buffers away from the caller. */
  render(task: RenderTask): Promise<Rendered>;
  /** Ends the threads. */
  close(): Promise<void>;
}

/** The server, as the port sees it. */
export interface Host {
  readonly settings: KafkaSettings;
  /** The broker of all tenants. A request uses the broker of its context instead. */
  readonly broker: Broker;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly rng: Rng;
  readonly ids: UuidMinter;
  readonly log: Log;
  /** Undefined without TLS. */
  readonly certificate: CredentialSource | undefined;
  /** The session of a connection that has not logged in; undefined if a login is required. */
  readonly anonymous: Session | undefined;
  readonly budget: { readonly usedBytes: number; open(caller: Caller): Reservation };
  /** The node's budget for pushed messages, which decoded records share with HTTP bodies. */
  readonly pushBudget: { open(caller: Caller): Reservation };
  /** Undefined on a node without workers. The listener closes them. */
  readonly threads?: TaskRunner | undefined;
  /** Verifies a token. Rejects with BrokerError. */
  logIn(token: string): Promise<Session>;
  /** This node's view of the cluster. */
  view(): NodeView;
  /** Another member's advertised address; null if it serves no Kafka clients or does not respond. */
  addressOf(nodeId: number): Promise<HostPort | null>;
  /** Runs long work in steps, between which the event loop gets its turn. */
  paced<T>(steps: Generator<unknown, T>): T | Promise<T>;
  /** Called for each new connection. */
  onAccept?(): void;
  /** Takes an error that no request should cause. It stops the node if an invariant is broken, and logs otherwise. */
  onError(error: unknown): void;
}
