// The `trace()` method of consumed messages.

import type { Connection } from '../core/connection.ts';
import { messageOf } from '../errors.ts';
import { api } from '../http/paths.ts';
import { stringifyExact } from '../input/exact-json.ts';
import type { ConsumedMessage, Message, TraceEvent } from './message.ts';

/** One function for all messages of a worker: it finds its message in `this`. */
export function traceMethod({ http }: Connection): ConsumedMessage['trace'] {
  return async function trace(this: Message, event: TraceEvent) {
    try {
      const { transactionId, partitionId, consumerGroup } = this;
      const { data, traceName, eventType = 'info' } = event;
      const traceNames = typeof traceName === 'string' ? [traceName] : traceName;
      const body = stringifyExact({
        transactionId,
        partitionId,
        consumerGroup,
        traceNames,
        eventType,
        data,
      });
      const request = { method: 'POST', path: api`/traces`, body, repeat: 'keyed' } as const;
      return { ...(await http.send<object>(request)), success: true };
    } catch (error) {
      return { success: false, error: messageOf(error) };
    }
  };
}
