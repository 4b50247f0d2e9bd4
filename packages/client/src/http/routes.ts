// Calls by route, such as `GET /api/v1/pools/:pool`. Their types come from the broker's contracts (ADR 0055).

import type { Routes } from '../admin/responses.ts';
import { ALSO_IN_QUERY } from './also-in-query.ts';
import { queryString, segment } from './paths.ts';
import type { Query } from './paths.ts';

/** The method and the path of a route that speaks JSON. */
export type Route = keyof Routes;

/** The body of a route's successful response. */
export type ResponseOf<R extends Route> = Routes[R]['response'];

/** The body that a route takes. */
export type BodyOf<R extends Route> = 'body' extends keyof Routes[R]
  ? Exclude<Routes[R]['body' & keyof Routes[R]], undefined>
  : never;

/** The query parameters of a route. Those that are null or undefined are left out. */
export type QueryOf<R extends Route> = Routes[R] extends { query: infer Name extends string }
  ? { readonly [N in Name]?: Query[string] }
  : never;

type Names<Path> = Path extends `${string}/:${infer Rest}`
  ? Rest extends `${infer Name}/${infer Tail}`
    ? Name | Names<`/${Tail}`>
    : Rest
  : never;

type Input<R extends Route> = Pick<Routes[R], keyof Routes[R] & 'body'> & {
  readonly query?: QueryOf<R> | undefined;
} & ([Names<R>] extends [never]
    ? unknown
    : { readonly params: Readonly<Record<Names<R>, string | number>> });

/** The argument of a call, which may be left out if nothing in it is required. */
export type CallArguments<R extends Route, Options = object> =
  object extends Input<R> ? [call?: Input<R> & Options] : [call: Input<R> & Options];

/** What a route and its input make of a request. */
interface Addressed {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  readonly body: string | undefined;
  readonly repeat: 'safe' | 'keyed';
}

/** The request of a call, with the call's other options. Throws `invalid_argument` for a name that its path cannot hold. */
export function requestOf(route: Route, call: object = {}): Addressed {
  const {
    params = {},
    query,
    body,
    stringify = JSON.stringify,
    ...sending
  } = call as {
    readonly params?: Readonly<Record<string, string | number>>;
    readonly query?: Query;
    readonly body?: unknown;
    readonly stringify?: (body: unknown) => string;
  };
  const [method, pattern] = route.split(' ') as [Addressed['method'], string];
  const all = { ...query };
  const path = pattern.replaceAll(/(\w*\/):(\w+)/g, (part, before: string, name: string) => {
    const value = params[name]!;
    const parameter = ALSO_IN_QUERY[part];
    // Only a pool's key may be empty.
    const fits = value !== '.' && value !== '..' && (value !== '' || name !== 'key');
    if (fits || parameter === undefined) return before + segment(value);
    all[parameter] = value;
    return `${before}-`;
  });
  return {
    method,
    path: path + queryString(all),
    body: body === undefined ? undefined : stringify(body),
    repeat: method === 'GET' ? 'safe' : 'keyed',
    ...sending,
  };
}
