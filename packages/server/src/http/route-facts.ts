// What is known about a route apart from its handler. Access control needs only this, and so does
// not depend on the edge that holds it.

import type { TokenRole } from '../config/jwt-settings.ts';
import type { Exchange } from './exchange.ts';
import type { InputRules } from './input/rules.ts';
import type { Operation } from './operation.ts';

/** Handles one request. */
export type Handler = (exchange: Exchange) => Response | Promise<Response>;

/**
 * The access level that a route requires. `admin` includes `read-write`, which includes `read-only` and
 * `write-only`; those two do not include each other. A `public` route needs no credentials.
 */
export type Role = 'public' | TokenRole;

/** One method of one path: its access rules, schemas and documentation. */
export interface RouteFacts extends Operation {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Hono pattern; `:name` matches one undecoded segment. */
  readonly path: string;
  /**
   * The pattern to mount under when a segment of `path` is a literal where another route has a
   * parameter (`/groups/lagging` beside `/groups/:group`). Hono's `RegExpRouter` cannot hold both.
   */
  readonly mountPath?: string;
  /** The last parameter of `path` takes the rest of the path, slashes included: read it with `pathRest`. */
  readonly hasRestParameter?: true;
  /** The query parameter for a value that the last parameter of `path` cannot hold, such as `..`. The path then has `-`. */
  readonly alsoInQuery?: 'partition' | 'key';
  readonly role: Role;
  /** Who may use it without a role: keys and their client tokens within their grants, or only keys. Default: neither. */
  readonly openTo?: 'clients' | 'keys';
  /** Whether the route concerns one tenant's data, or the cluster and its nodes. */
  readonly scope: 'tenant' | 'cluster';
  /** How the route treats input that it does not know. */
  readonly input?: InputRules;
  /** The handler takes room in `edge.responses` itself: before it renders, or after its exchange has slept. */
  readonly countsOwnResponse?: true;
  /** One request may hold several calls. */
  readonly takesJoinedCalls?: true;
  /** It returns pages or large values, though it is a `POST` that needs more than `read-only`. */
  readonly returnsPages?: true;
  /** Also served while the node waits for its cluster: it needs neither a leader nor current state. */
  readonly servesWithoutLeader?: true;
}
