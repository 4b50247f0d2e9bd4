import { StorageError } from '@queen-ts/storage';
import { expect, test, vi } from 'vitest';
import { EdgeCounters } from '../../monitoring/edge-counters.ts';
import { errorResponse } from './error-response.ts';

test.each([
  ['STORE_CLOSED', 503, 0],
  ['STORAGE_FAILED', 500, 1],
])('a request that meets %s gets %i, with %i reports of a bug', (code, status, reports) => {
  const options = { counters: new EdgeCounters(), log: { debug() {} }, onInternalError: vi.fn() };
  const error = new StorageError({ code, message: 'the log' });
  expect(errorResponse(options, error, { path: '/link/v1/entries' }).status).toBe(status);
  expect(options.onInternalError).toHaveBeenCalledTimes(reports);
});
