// Names the holds on the log.

import { BrokerError } from '@queen-ts/protocol';
import { requestHeader } from '../../http/exchange.ts';
import type { Exchange } from '../../http/exchange.ts';

/** The hold of a reader of increments that names none. */
export const DEFAULT_HOLD = 'backup';

/** The hold that a request names. It is in a header, because a strict broker of 0.3.0 refuses unknown parameters. */
export function holdOf(exchange: Exchange): string | undefined {
  const name = requestHeader(exchange, 'queen-log-hold');
  return name === undefined ? undefined : holdName(name);
}

export function holdName(name: string): string {
  if (/^[\w-]{1,64}$/.test(name)) return name;
  throw new BrokerError(
    'bad_request',
    'the name of a hold must have 1 to 64 letters, digits, "-" or "_"',
  );
}
