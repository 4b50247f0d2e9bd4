import { BrokerError } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { decodeResponse, encodeError } from './peer-calls.ts';

test('an error keeps its Retry-After', () => {
  const bytes = encodeError(new BrokerError('overloaded', 'x', { retryAfterSeconds: 9 }));
  expect(() => decodeResponse(bytes)).toThrow(
    expect.objectContaining({ code: 'overloaded', retryAfterSeconds: 9 }),
  );
});
