// Turns one frame into its response: decodes it, checks the login and the role, and runs the handler. ApiVersions and
// the two SASL calls belong to the connection, so they are served here and need no login.

import { CodecError } from '@queen-ts/base';
import { BrokerError, DEFAULT_TENANT } from '@queen-ts/protocol';
import { API_VERSIONS, SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../wire/apis/connection.ts';
import { Decoder } from '../wire/decode.ts';
import { ERROR } from '../wire/error-codes.ts';
import {
  FIXED,
  readRequest,
  REQUEST_HEADER,
  responseInSteps,
  responsePieces,
} from '../wire/frames.ts';
import type { RequestHeader } from '../wire/frames.ts';
import type { Api } from '../wire/schema.ts';
import { count } from './counters.ts';
import type { CloseReason } from './counters.ts';
import { caughtFailure } from './errors.ts';
import type { Failure } from './errors.ts';
import type { Frame } from './frame-reader.ts';
import { reserveOrRefuse, UNCOUNTED_BYTES } from './held-memory.ts';
import type { Session } from './host.ts';
import { MECHANISMS } from './login.ts';
import type { Login } from './login.ts';
import type { ClientConnection, Port, RequestContext, Route } from './route.ts';

const AUDITED_NAMES_MAX = 100;

/** A connection keeps no longer name of a client's library. */
const SOFTWARE_LENGTH_MAX = 64;

const CONNECTION_APIS: readonly Api[] = [API_VERSIONS, SASL_HANDSHAKE, SASL_AUTHENTICATE];

/** Why a connection must be closed. */
export interface Closing {
  readonly reason: CloseReason;
  readonly detail: string;
  readonly clientId?: string | null;
}

/** What a request ends in. The response is sent before the connection is closed. */
export interface Reply {
  readonly response?: readonly Uint8Array[] | undefined;
  readonly closing?: Closing | undefined;
}

/** The connection of a request. */
export interface Client {
  readonly connection: ClientConnection;
  readonly login: Login;
}

/** The API table of one port. */
export class Dispatcher {
  readonly #port: Port;
  readonly #routes: ReadonlyMap<number, Route>;
  readonly #apis: ReadonlyMap<number, Api>;

  constructor(port: Port, routes: readonly Route[]) {
    this.#port = port;
    this.#routes = new Map(routes.map((route) => [route.api.key, route]));
    const apis = [...CONNECTION_APIS, ...routes.map(({ api }) => api)];
    this.#apis = new Map(apis.sort((a, b) => a.key - b.key).map((api) => [api.key, api]));
  }

  /** Whether this request may start while others of its kind run. */
  isPipelined({ bytes }: Frame): boolean {
    return this.#routes.get((bytes[0]! << 8) | bytes[1]!)?.isPipelined === true;
  }

  /** Serves one request. The handler starts before this returns. Rejects only on a defect. */
  async serve(frame: Frame, client: Client): Promise<Reply> {
    if (client.login.expectsBareMessage) return this.#authenticate(frame.bytes, client.login);
    const decoded = this.#decode(frame, client.login.session);
    if (!('header' in decoded)) return decoded;
    const { header, api, request, decodedBytes } = decoded;
    count(this.#port.counters.requests, api.name);
    const route = this.#routes.get(api.key);
    if (route === undefined) return this.#serveConnectionApi(header, request, client);
    // Produce counts its elements itself, together with its records.
    const heldBytes = route.isPipelined === true ? 0 : Math.max(0, decodedBytes - UNCOUNTED_BYTES);
    const context = this.#contextOf(
      { ...frame, reservedBytes: frame.reservedBytes + heldBytes },
      header,
      client,
    );
    let response;
    let failure;
    try {
      this.#admit(route, context);
      if (heldBytes > 0) reserveOrRefuse(context, 0);
      response = await route.handle(request, context);
    } catch (error) {
      failure = caughtFailure(error, route.family);
      count(this.#port.counters.refusals, api.name);
      response = route.refuse(request, failure, context);
    }
    if (route.roles[0] === 'admin') this.#audit(api, [request, response], context, failure);
    if (response === undefined) return {};
    return { response: await this.#port.paced(responseInSteps(api, header, response)) };
  }

  /**
   * With authentication, each admin request is logged as on HTTP, with the first names that it lists. Only the
   * response has the name of a topic that was given by its id.
   */
  #audit(api: Api, messages: unknown[], session: Session, failure: Failure | undefined): void {
    if (this.#port.anonymous !== undefined) return;
    const listed = messages
      .flatMap((message) => Object.values(message as object))
      .flatMap((it: unknown) =>
        Array.isArray(it) ? (it as unknown[]).slice(0, AUDITED_NAMES_MAX) : [it],
      );
    const names = listed
      .map((it) => (typeof it === 'object' ? (it as { name?: unknown } | null)?.name : it))
      .flatMap((name) => (typeof name === 'string' ? name.slice(0, 255) : []));
    const { subject, access: { tenant } = { tenant: DEFAULT_TENANT } } = session;
    const fields = {
      action: `kafka.${api.name}`,
      code: failure?.errorCode,
      names: [...new Set(names)],
      tenant,
      subject,
    };
    this.#port.log.info(fields, 'admin action');
  }

  #decode(
    { bytes }: Frame,
    session: Session | undefined,
  ): Reply | { header: RequestHeader; api: Api; request: unknown; decodedBytes: number } {
    const decoder = new Decoder(bytes);
    let clientId = null;
    try {
      const header = decoder.read(REQUEST_HEADER, FIXED);
      const { key, version } = header;
      clientId = header.clientId;
      const api = this.#apis.get(key);
      if (api === undefined || version < api.versionMin || version > api.versionMax) {
        if (api === API_VERSIONS) return this.#versions(header, ERROR.UNSUPPORTED_VERSION);
        const detail = `version ${version} of ${api?.name ?? `API ${key}`} is not offered`;
        return { closing: { reason: 'unsupported_api', detail, clientId } };
      }
      const closing = this.#routes.has(key) ? this.#loginProblem(session) : undefined;
      if (closing !== undefined) return { closing: { ...closing, clientId } };
      const request = readRequest(decoder, api, version);
      return { header, api, request, decodedBytes: decoder.decodedBytes };
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      return { closing: { reason: 'bad_frame', detail: error.message, clientId } };
    }
  }

  #loginProblem(session: Session | undefined): Closing | undefined {
    if (session === undefined) {
      const detail = 'the client did not log in: set SASL PLAIN with the token as the password';
      return { reason: 'login', detail };
    }
    if (this.#port.clock.wallUs() < session.expiresAtUs) return undefined;
    return { reason: 'token_expired', detail: 'the token has expired' };
  }

  #admit({ api, roles }: Route, session: Session): void {
    if (!roles.some((role) => session.hasRole(role))) {
      throw new BrokerError('forbidden', `${api.name} needs the role ${roles.join(' or ')}`);
    }
  }

  #contextOf(frame: Frame, header: RequestHeader, { connection, login }: Client): RequestContext {
    const port = this.#port;
    const { reservation, reservedBytes: sizeBytes } = frame;
    return {
      ...login.session!,
      port,
      connection,
      version: header.version,
      clientId: header.clientId,
      options: (timeoutMs = port.settings.statementTimeoutMs) => ({
        deadlineUs: port.clock.monotonicUs() + timeoutMs * 1000,
      }),
      reserve: (bytes) => reservation.widen(sizeBytes + bytes),
      reserveNow: (bytes) => reservation.widenNow(sizeBytes + bytes),
    };
  }

  #serveConnectionApi(
    header: RequestHeader,
    request: unknown,
    { connection, login }: Client,
  ): Reply | Promise<Reply> {
    if (header.key === API_VERSIONS.key) {
      const { clientSoftwareName } = request as { clientSoftwareName: string };
      connection.software =
        clientSoftwareName.length > SOFTWARE_LENGTH_MAX ? '' : clientSoftwareName;
      return this.#versions(header, ERROR.NONE);
    }
    if (header.key === SASL_AUTHENTICATE.key) {
      return this.#authenticate((request as { authBytes: Uint8Array }).authBytes, login, header);
    }
    const failure = login.handshake((request as { mechanism: string }).mechanism, header.version);
    const body = { errorCode: failure?.errorCode ?? ERROR.NONE, mechanisms: MECHANISMS };
    return {
      response: responsePieces(SASL_HANDSHAKE, header, body),
      closing: failedLogin(failure, header),
    };
  }

  /** A client that asks in a version that we lack reads the response as version 0, and asks again. */
  #versions(header: RequestHeader, errorCode: number): Reply {
    const apiKeys = [...this.#apis.values()].map((api) => ({
      apiKey: api.key,
      minVersion: api.versionMin,
      maxVersion: api.versionMax,
    }));
    const version = errorCode === ERROR.NONE ? header.version : 0;
    return {
      response: responsePieces(API_VERSIONS, { ...header, version }, { errorCode, apiKeys }),
    };
  }

  /** Without `header`, the message was a bare frame, and success is an empty one. */
  async #authenticate(message: Uint8Array, login: Login, header?: RequestHeader): Promise<Reply> {
    let failure;
    try {
      failure = await login.authenticate(message);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      return { closing: { reason: 'login', detail: error.message } };
    }
    const closing = failedLogin(failure, header);
    if (header === undefined)
      return { response: failure ? undefined : [new Uint8Array(4)], closing };
    const leftMs = ((login.session?.expiresAtUs ?? Infinity) - this.#port.clock.wallUs()) / 1000;
    // 0 means that the session never expires.
    const sessionLifetimeMs = leftMs === Infinity ? 0 : Math.max(1, Math.floor(leftMs));
    const body = failure ?? { errorMessage: null, sessionLifetimeMs };
    return { response: responsePieces(SASL_AUTHENTICATE, header, body), closing };
  }
}

function failedLogin(failure: Failure | undefined, header?: RequestHeader): Closing | undefined {
  return (
    failure && { reason: 'login', detail: failure.errorMessage, clientId: header?.clientId ?? null }
  );
}
