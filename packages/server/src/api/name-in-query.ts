// Names that no URL path can hold, such as `..`. The path then has `-`, and a query parameter has the name.

import { BrokerError } from '@queen-ts/protocol';
import type { Exchange } from '../http/exchange.ts';
import { pathSegment } from '../http/request/target.ts';
import { queryOf } from './control.ts';
import type { RouteRecord } from './route.ts';

/** Declares that parameter. */
export function nameParameter(name: string): NonNullable<RouteRecord['query']>[number] {
  const description = `A ${name} that no path can hold, such as \`..\`. The path must then have \`-\`.`;
  return { name, description, schema: { type: 'string' } };
}

/** The name that the query gives as `parameter`, or else `inPath`. Throws `bad_request` if they conflict. */
export function pathOrQuery(exchange: Exchange, parameter: string, inPath: string): string {
  const inQuery = queryOf(exchange).text(parameter);
  if (inQuery === undefined || inPath === '-' || inPath === inQuery) return inQuery ?? inPath;
  const message = `with the parameter ${parameter}, the ${parameter} in the path must be "-"`;
  throw new BrokerError('bad_request', message);
}

/** The partition whose place in the path is `position`. */
export function partitionOfPath(exchange: Exchange, position: number): string {
  const partition = pathOrQuery(exchange, 'partition', pathSegment(exchange, position));
  if (partition !== '') return partition;
  throw new BrokerError('bad_request', 'the parameter partition is empty: give a name, or omit it');
}
