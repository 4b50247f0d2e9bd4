// The objects that a client shares with its builders.

import type { Consumers } from '../consume/consumers.ts';
import type { Requests } from '../features/request/requests.ts';
import type { Producer } from '../produce/producer.ts';
import type { Connection } from './connection.ts';

/** The parts of a client that builders use. */
export interface ClientParts {
  readonly connection: Connection;
  readonly producer: Producer;
  readonly consumers: Consumers;
  readonly requests: Requests;
}

/** What another entry of the package gets of a client. */
export interface Attachment {
  readonly connection: Connection;
  /** The client closes these when it closes. */
  readonly dependents: Set<{ close(): Promise<void> }>;
}

/** The attachment of each client that is not closed. */
export const ATTACHMENTS = new WeakMap<object, Attachment>();
