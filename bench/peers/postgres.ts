// A PostgreSQL server in a temporary folder, for the outbox's benchmark and tests.

import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, globSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { reservePort } from '@queen-ts/base/testing';
import { Client } from 'pg';
import { until } from '../runner/timing.ts';
import { findProgram } from './programs.ts';

/** PostgreSQL refuses to run as root, so root runs it as `nobody`. */
export const USER = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;

/** The folder of PostgreSQL's programs. Throws `NotInstalled`. */
export function findPostgres(): string {
  const debian = globSync('/usr/lib/postgresql/*/bin');
  return dirname(realpathSync(findProgram('initdb', 'QUEEN_TEST_INITDB', ...debian)));
}

/** It listens on the loopback address, and trusts every user. */
export class Postgres {
  readonly #programs = findPostgres();
  readonly #folder = mkdtempSync(join(tmpdir(), 'queen-postgres-'));
  readonly #place = { ...USER, cwd: this.#folder, env: {} };
  #port = 0;
  #server: ChildProcess | undefined;
  #databaseCount = 0;

  /** `files` replace those of its data folder, such as `pg_hba.conf`. */
  static async create(files: Readonly<Record<string, string>> = {}): Promise<Postgres> {
    const it = await Postgres.#prepare();
    await it.tool(
      'initdb',
      ...'-D data -U postgres -A trust -E UTF8 --no-locale --no-sync'.split(' '),
    );
    for (const [name, text] of Object.entries(files)) {
      const path = join(it.#folder, 'data', name);
      writeFileSync(path, text, { mode: 0o600 });
      if (USER !== undefined) chownSync(path, USER.uid, USER.gid);
    }
    await it.start();
    return it;
  }

  static async #prepare(): Promise<Postgres> {
    const it = new Postgres();
    process.once('exit', it.#remove);
    it.#port = await reservePort();
    if (USER !== undefined) chownSync(it.#folder, USER.uid, USER.gid);
    return it;
  }

  get port(): number {
    return this.#port;
  }

  /** Starts a streaming replica. From then on, a commit waits for it. */
  async replica(): Promise<Postgres> {
    const it = await Postgres.#prepare();
    await it.tool(
      'pg_basebackup',
      '-d',
      this.#urlOf('postgres'),
      ...'-D data -R -N -c fast'.split(' '),
    );
    await it.start();
    await this.#run(`ALTER SYSTEM SET synchronous_standby_names = '*'`);
    await this.#run('SELECT pg_reload_conf()');
    return it;
  }

  /** Makes a replica the primary. */
  promote(): Promise<void> {
    return this.#run('SELECT pg_promote()');
  }

  /** Runs one of PostgreSQL's programs, and returns its output. */
  async tool(name: string, ...args: string[]): Promise<string> {
    return (await promisify(execFile)(join(this.#programs, name), args, this.#place)).stdout;
  }

  async start(): Promise<void> {
    const args = ['-D', 'data', '-h', '127.0.0.1', '-k', '', '-p', String(this.#port)];
    this.#server = spawn(join(this.#programs, 'postgres'), args, {
      ...this.#place,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    let log = '';
    this.#server.stderr!.on('data', (text) => (log = `${log}${text}`.slice(-2000)));
    await until('PostgreSQL to start', () =>
      this.#run('SELECT').then(
        () => true,
        () => false,
      ),
    ).catch((cause: unknown) => {
      throw new Error(`PostgreSQL did not start. Its log ends with: ${log}`, { cause });
    });
  }

  /** Stops without a checkpoint, so the next start recovers from the log. */
  async crash(): Promise<void> {
    if (this.#server?.kill('SIGQUIT') === true) await once(this.#server, 'exit');
  }

  /** Returns the URL of a new database. */
  async database(encoding = 'UTF8'): Promise<string> {
    const name = `d${(this.#databaseCount += 1)}`;
    await this.#run(`CREATE DATABASE ${name} TEMPLATE template0 ENCODING '${encoding}'`);
    return this.#urlOf(name);
  }

  async close(): Promise<void> {
    await this.crash();
    this.#remove();
  }

  readonly #remove = (): void => {
    process.removeListener('exit', this.#remove);
    this.#server?.kill('SIGQUIT');
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 20 });
  };

  #urlOf(database: string): string {
    return `postgres://postgres@127.0.0.1:${this.#port}/${database}`;
  }

  async #run(sql: string): Promise<void> {
    const client = new Client(this.#urlOf('postgres'));
    await client.connect();
    try {
      await client.query(sql);
    } finally {
      await client.end();
    }
  }
}
