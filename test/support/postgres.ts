// One PostgreSQL server for a test file. Without its programs the tests are skipped, except in `.ci/run`.

import { findPostgres, Postgres } from '@queen-ts/bench/postgres';
import { afterAll } from 'vitest';

/** Whether the tests that need it run. */
export const USES_POSTGRES = process.env['QUEEN_TEST_REQUIRE_POSTGRES'] === '1' || isInstalled();

/** Returns a function that gives the server, and starts it at the first call. */
export function usePostgres(): () => Promise<Postgres> {
  let server: Promise<Postgres> | undefined;
  afterAll(async () => (await server)?.close());
  return () => (server ??= Postgres.create());
}

function isInstalled(): boolean {
  try {
    return findPostgres() !== '';
  } catch {
    return false;
  }
}
