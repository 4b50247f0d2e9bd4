// The contract of a route (ADR 0055). The router, the access rules, the checks of input, the handler's types and the
// OpenAPI document come from it, and the types of the SDK, the console and the command line from that document.

import { BrokerError } from '@queen-ts/protocol';
import type { ErrorCode } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { withBody } from '../../http/body/with-body.ts';
import type { Reservation } from '../../http/budgets/byte-budget.ts';
import type { Exchange } from '../../http/exchange.ts';
import { BAD_QUERY, BODY_READ_ERRORS, READ_ERRORS, WRITE_ERRORS } from '../../http/operation.ts';
import { pathRest, pathSegment } from '../../http/request/target.ts';
import { pacedJson } from '../../http/response/paced-json.ts';
import type { RouteFacts } from '../../http/route-facts.ts';
import { queryOf, takeBody } from '../control.ts';
import { readIfExists } from '../request-options.ts';
import type { Write } from '../request-options.ts';
import type { AppContext, Handler, RouteRecord } from '../route.ts';
import { Reply } from './bodies.ts';
import type { Body, Responses, Result } from './bodies.ts';
import { text } from './parameters.ts';
import type { QueryParameters, Values } from './parameters.ts';

type Endpoint = `${RouteFacts['method']} /${string}`;

/** The names of a path's parameters. */
type Names<Path> = Path extends `${string}/:${infer Rest}`
  ? Rest extends `${infer Name}/${infer Tail}`
    ? Name | Names<`/${Tail}`>
    : Rest
  : never;

/** What a route takes from its feature, unless it has its own. */
type Placement = Pick<RouteFacts, 'section' | 'scope'>;

type Derived = 'method' | 'path' | 'query' | 'body' | 'responses' | 'errors' | keyof Placement;

/** What a route accepts and returns, and who may call it. */
export interface Contract<
  On extends Endpoint = Endpoint,
  Q extends QueryParameters = QueryParameters,
  B = unknown,
  R extends Responses = Responses,
>
  extends Omit<RouteFacts, Derived>, Partial<Placement>, Pick<RouteRecord, 'handlerWhileLoading'> {
  /** Such as `GET /api/v1/pools/:pool`. */
  readonly on: On;
  readonly query?: Q;
  readonly body?: Body<B>;
  readonly responses: R;
  /** A route that is no GET, needs more than `read-only`, and still writes nothing to the log. */
  readonly submitsNothing?: true;
  /** Beyond those of every read or write. */
  readonly errors?: readonly ErrorCode[];
}

/** A request whose input fits its contract. */
export interface Call<P = unknown, Q = unknown, B = unknown> {
  /** Limited to the caller's tenant and grants. */
  readonly edge: Edge;
  readonly app: AppContext;
  readonly exchange: Exchange;
  /** For `submitCommand`. */
  readonly write: Write;
  readonly params: P;
  readonly query: Q;
  readonly body: B;
  /** The memory that was taken for the body, if there is one. */
  readonly reservation?: Reservation;
}

interface Handled<
  On extends Endpoint,
  Q extends QueryParameters,
  B,
  R extends Responses,
> extends Contract<On, Q, B, R> {
  /** A body counts against this budget, by default the control budget, until the response is there. `brief`: only until it is read, for a read that waits. */
  readonly bodyBudget?: 'ackBudget' | 'pushBudget' | 'brief';
  readonly handle: NoInfer<
    (
      call: Call<Readonly<Record<Names<On>, string>>, Values<Q>, B>,
    ) => Result<R> | Promise<Result<R>>
  >;
}

/** A route before its feature has placed it. */
type Unplaced<H> = Omit<RouteRecord, 'handler' | keyof Placement> &
  Partial<Placement> & { readonly handler: H };

/** Declares a route whose input is read, and whose response is typed, by its contract. */
export function route<
  const On extends Endpoint,
  R extends Responses,
  Q extends QueryParameters = Record<never, never>,
  B = undefined,
>({ handle, bodyBudget, ...contract }: Handled<On, Q, B, R>): Unplaced<RouteRecord['handler']> {
  const facts = factsOf(contract);
  const success = Number(Object.keys(contract.responses)[0]);
  // A body that the route does not take is read too, so that its fields are reported.
  const mayHaveBody =
    (facts.method === 'POST' || facts.method === 'PUT') && facts.role !== 'public';
  const hasBody = contract.body !== undefined || mayHaveBody;

  const read = (bytes: Uint8Array): B | undefined => contract.body?.read(bytes);

  const respond = async (given: Omit<Call, 'exchange' | 'params' | 'query'>): Promise<Response> => {
    const [{ edge }, { exchange }] = [given, given.write];
    const [params, query] = [readParams(exchange, facts), readQuery(exchange, contract.query)];
    const ifExists = facts.takesIfExists === true ? readIfExists(exchange) : undefined;
    const call = { ...given, write: { ...given.write, ifExists }, exchange, params, query };
    const result = await handle(call as Parameters<typeof handle>[0]);
    if (result instanceof Response) return result;
    return result instanceof Reply
      ? pacedJson(edge.clock, result.body, result.status as number)
      : pacedJson(edge.clock, result, success);
  };

  const handler: RouteRecord['handler'] = (edge, app) => async (exchange) => {
    if (!hasBody) return respond({ edge, app, write: { exchange }, body: undefined });
    if (bodyBudget === 'brief')
      return respond({
        edge,
        app,
        write: { exchange },
        body: await takeBody(edge, exchange, read),
      });
    const budget = edge[bodyBudget ?? 'controlBudget'];
    const bytesMax = contract.body?.bytesMax ?? edge.config.bodyBytesMax;
    return withBody(exchange, { budget, bytesMax }, (_, body, reservation) =>
      respond({ edge, app, write: { exchange, body }, body: read(body), reservation }),
    );
  };
  return { ...facts, handler };
}

/**
 * Declares a route whose handler reads the request itself: one that moves messages and is tuned by hand, or one that
 * streams. Tests hold it to its contract.
 */
export function rawRoute<H extends (edge: Edge, app: AppContext) => Handler>({
  handler,
  ...contract
}: Omit<Contract, 'body'> & Pick<RouteFacts, 'body'> & { readonly handler: H }): Unplaced<H> {
  return { ...factsOf(contract), handler };
}

/** The routes of one folder. Each schema that `schemas` exports has that name in the OpenAPI document. */
export function feature<H>(
  { schemas = {}, ...placement }: Placement & { readonly schemas?: object },
  routes: readonly Unplaced<H>[],
): { readonly routes: readonly (Unplaced<H> & Placement)[]; readonly schemas: object } {
  return { routes: routes.map((it) => ({ ...placement, ...it })), schemas };
}

function factsOf(
  contract: Omit<Contract, 'body'> & Pick<RouteFacts, 'body'>,
): Omit<Unplaced<never>, 'handler'> {
  const { on, query, responses, errors = [], submitsNothing, ...given } = contract;
  const { alsoInQuery } = given;
  const [method, path] = on.split(' ') as [RouteFacts['method'], string];
  const parameters = { ...(alsoInQuery && { [alsoInQuery]: inQuery(alsoInQuery) }), ...query };
  const isPublic = given.role === 'public';
  const isRead = method === 'GET' || given.role === 'read-only' || submitsNothing === true;
  const usual = isRead ? (given.body ? BODY_READ_ERRORS : READ_ERRORS) : WRITE_ERRORS;
  const ofCondition = given.takesIfExists === true ? (['precondition_failed'] as const) : [];
  return {
    takesIdempotencyKey: !isRead && !isPublic,
    ...given,
    method,
    path,
    query: Object.entries(parameters).map(([name, it]) => ({ name, ...it })),
    responses: query === undefined ? responses : { 400: BAD_QUERY, ...responses },
    errors: [...new Set([...(isPublic ? [] : usual), ...errors, ...ofCondition])],
  };
}

function inQuery(name: string): QueryParameters[string] {
  return text(`A ${name} that no path can hold, such as \`..\`. The path must then have \`-\`.`);
}

function readParams(
  exchange: Exchange,
  {
    path,
    hasRestParameter,
    alsoInQuery,
  }: Pick<RouteFacts, 'path' | 'hasRestParameter' | 'alsoInQuery'>,
): Record<string, string> {
  const params: Record<string, string> = {};
  const segments = path.split('/').slice(1);
  for (const [position, segment] of segments.entries()) {
    if (!segment.startsWith(':')) continue;
    const read = hasRestParameter && position === segments.length - 1 ? pathRest : pathSegment;
    params[segment.slice(1)] = read(exchange, position);
  }
  if (alsoInQuery === undefined) return params;
  const [name, inPath] = Object.entries(params).at(-1)!;
  const sent = queryOf(exchange).text(alsoInQuery);
  if (sent === undefined) return params;
  if (inPath !== '-' && inPath !== sent) {
    const message = `with the parameter ${alsoInQuery}, the ${alsoInQuery} in the path must be "-"`;
    throw new BrokerError('bad_request', message);
  }
  if (sent === '' && alsoInQuery === 'partition')
    throw new BrokerError(
      'bad_request',
      'the parameter partition is empty: give a name, or omit it',
    );
  return { ...params, [name]: sent };
}

function readQuery(exchange: Exchange, parameters: QueryParameters | undefined): object {
  if (parameters === undefined) return {};
  const query = queryOf(exchange);
  return Object.fromEntries(
    Object.entries(parameters).map(([name, { read }]) => [name, read(query, name, exchange)]),
  );
}
