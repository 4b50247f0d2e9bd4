// The API of the document service, with the relay of the outbox. A real one would take the customer from its session.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { Outbox } from 'queen-ts/outbox';
import { provide } from './provider.ts';
import { convert, database, hasAuthentication, page, queen, urls } from './shared.ts';

const BODY_BYTES_MAX = 1024 * 1024;
const PAGES_MAX = 1000;

await queen.queue(page.name).config({ preset: 'jobs', leaseTime: 5 }).create(); // notices a crash soon
await queen.admin.setPool('provider', {
  key: '{key}/*',
  groups: [page],
  perKey: { concurrency: 3 },
});
const pageKey = hasAuthentication ? await keyForPages() : undefined;

await database.query(`CREATE TABLE IF NOT EXISTS versions
  (n serial, id text PRIMARY KEY, document text, job text, result text)`);
const outbox = new Outbox();
await outbox.install(database);
await outbox.relay({ queen, database: database.options });

/** A token of this key may read the jobs of one document, and nothing else. */
async function keyForPages(): Promise<string> {
  const grants = [{ queue: convert.name, partition: '{sub}', ops: ['read'] as const }];
  const known = (await queen.keys.list()).find(({ name }) => name === 'documents');
  return (known ?? (await queen.keys.create({ name: 'documents', grants }))).id;
}

/** Stores a version and its job in one transaction. */
async function addVersion(document: string, pages: string[], isUrgent: boolean): Promise<string> {
  const db = await database.connect();
  try {
    await db.query('BEGIN');
    await db.query('SELECT pg_advisory_xact_lock(hashtext($1))', [document]); // orders its versions
    const id = crypto.randomUUID();
    const options = { priority: isUrgent ? 9 : 0 };
    const job = await outbox.submit(db, convert, { id, document, pages }, options);
    const sql = 'INSERT INTO versions (id, document, job) VALUES ($1, $2, $3)';
    await db.query(sql, [id, document, job.id]);
    await db.query('COMMIT');
    db.release();
    return job.id;
  } catch (error) {
    db.release(true); // closes the connection, which rolls back
    throw error;
  }
}

/** Where a page follows a job. Any node serves it, so a page whose node is down asks again. */
async function watchUrl(document: string, job: string): Promise<string> {
  await outbox.sent(database, job);
  const minted = pageKey && (await queen.tokens.mint({ key: pageKey, sub: document }));
  const node = urls[Math.floor(Math.random() * urls.length)];
  return `${node}/api/v1/jobs/${job}/watch${minted ? `?access_token=${minted.token}` : ''}`;
}

async function handle(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const { pathname, searchParams } = new URL(request.url!, 'http://localhost');
  const reply = (status: number, body: object): unknown =>
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  if (pathname === '/provider') return provide(request, response);
  if (pathname === '/')
    return response
      .setHeader('content-type', 'text/html')
      .end(readFileSync(new URL('page.html', import.meta.url)));

  const [, document, watch] =
    /^\/documents\/([\w-]{1,40}\/[\w-]{1,40})(\/watch)?$/.exec(pathname) ?? [];
  if (document === undefined) return reply(404, { error: 'use /documents/CUSTOMER/NAME' });
  if (request.method === 'PUT') {
    if (!(Number(request.headers['content-length']) <= BODY_BYTES_MAX))
      return reply(413, { error: 'send at most 1 MiB, with a Content-Length' });
    const pages = (await text(request)).split('\n').filter(Boolean);
    if (pages.length > PAGES_MAX) return reply(413, { error: `send at most ${PAGES_MAX} lines` });
    return reply(202, { job: await addVersion(document, pages, searchParams.has('urgent')) });
  }
  const sql = 'SELECT job, result FROM versions WHERE document = $1 ORDER BY n DESC LIMIT 1';
  const [newest] = (await database.query<{ job: string }>(sql, [document])).rows;
  if (newest === undefined) return reply(404, { error: 'there is no such document' });
  return reply(200, watch ? { url: await watchUrl(document, newest.job) } : newest);
}

const port = Number(process.env['API_PORT'] ?? 8080);
createServer((request, response) => {
  handle(request, response).catch((error) => {
    console.error(error);
    response.writeHead(500).end();
  });
}).listen(port, '127.0.0.1', () => console.log(`Open http://127.0.0.1:${port}`));
