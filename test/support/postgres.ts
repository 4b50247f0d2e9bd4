// One PostgreSQL server for a test file. Without its programs the tests are skipped, except in `.ci/run`.

import { findPostgres, Postgres } from '@queen-ts/bench/postgres';
import { afterAll } from 'vitest';

/** No test cuts the power. With `fsync`, a start after a crash syncs every file of every database, which can take minutes. */
const SETTINGS = { 'postgresql.auto.conf': 'fsync = off\n' };

/** Whether the tests that need it run. */
export const USES_POSTGRES = process.env['QUEEN_TEST_REQUIRE_POSTGRES'] === '1' || isInstalled();

/** Returns a function that gives the server, and starts it at the first call. */
export function usePostgres(): () => Promise<Postgres> {
  let server: Promise<Postgres> | undefined;
  afterAll(async () => (await server)?.close());
  return () => (server ??= Postgres.create(SETTINGS));
}

function isInstalled(): boolean {
  try {
    return findPostgres() !== '';
  } catch {
    return false;
  }
}
