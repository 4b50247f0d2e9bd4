import { BrokerError } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { decodeResponse, encodeError } from './peer-calls.ts';

test.each([1, 2, 7])('an error keeps its Retry-After in protocol version %i', (version) => {
  const bytes = encodeError(new BrokerError('overloaded', 'x', { retryAfterSeconds: 9 }), version);
  expect(() => decodeResponse(bytes, version)).toThrow(
    expect.objectContaining({ code: 'overloaded', retryAfterSeconds: 9 }),
  );
});
