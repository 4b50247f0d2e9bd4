// The chat's web server, with the relay. A real one would check who may use a chat.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { change, endTurn, outbox, pool, queen } from './chat.ts';

await pool.query(`CREATE TABLE IF NOT EXISTS turns (n serial, id text PRIMARY KEY,
  chat text, prompt text, job text, answer text DEFAULT '', state text DEFAULT 'open')`);
await queen.queue('answers').config({ preset: 'jobs', leaseTime: 5 }).create();
await queen.queue('chat').config({ preset: 'live' }).create();
await outbox.install(pool);
await outbox.relay({ queen, database: pool.options });

async function handle({ method, url }: IncomingMessage, response: ServerResponse): Promise<void> {
  const { pathname, searchParams } = new URL(url!, 'http://localhost');
  const { chat = 'lobby', prompt = '', id = '', job = '' } = Object.fromEntries(searchParams);
  if (method === 'POST' && pathname === '/ask') {
    await change(async (db) => {
      const turn = { id: crypto.randomUUID(), prompt };
      const submitted = await outbox.submit(db, 'answers', turn, { partition: chat });
      const sql = 'INSERT INTO turns (id, chat, prompt, job) VALUES ($1, $2, $3, $4) RETURNING *';
      return db.query(sql, [turn.id, chat, prompt, submitted.id]);
    });
  } else if (method === 'POST' && pathname === '/cancel') {
    await endTurn(id, 'cancelled');
    await outbox.sent(pool, job);
    await queen.job(job).cancel();
  } else if (pathname === '/events') {
    const closed = new AbortController();
    response.on('close', () => closed.abort()).setHeader('content-type', 'text/event-stream');
    response.flushHeaders(); // an EventSource reconnects after an end, but not after a 500
    const emit = (data: unknown) => response.write(`data: ${JSON.stringify(data)}\n\n`);
    (await pool.query('SELECT * FROM turns WHERE chat = $1 ORDER BY n', [chat])).rows.forEach(emit);
    for await (const event of queen.queue('chat').partition(chat).watch({ signal: closed.signal }))
      if (event.type === 'message') emit(event.payload);
  } else {
    response
      .setHeader('content-type', 'text/html')
      .write(readFileSync(new URL('page.html', import.meta.url)));
  }
  response.end();
}

const port = Number(process.env['CHAT_PORT'] ?? 8080);
createServer((request, response) => {
  handle(request, response).catch((error) => {
    console.error(error);
    response.statusCode = 500;
    response.end();
  });
}).listen(port, '127.0.0.1', () => console.log(`Open http://127.0.0.1:${port}`));
