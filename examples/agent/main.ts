// The agent's web server. A real one would check whose chat it is, and add a client token to each redirect.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Queen } from 'queen-ts';
import { chat, question } from './tasks.ts';

const { QUEEN_URL = 'http://localhost:6632', API_PORT = '8080' } = process.env;
const queen = new Queen(QUEEN_URL);
await queen.queue('tokens').config({ preset: 'live' }).create();
await queen.queue(chat.name).config({ preset: 'jobs', leaseTime: 5 }).create(); // notices a crash soon

async function handle({ method, url }: IncomingMessage, response: ServerResponse): Promise<void> {
  const { pathname, searchParams } = new URL(url!, 'http://localhost');
  const id = searchParams.get('chat') ?? '';
  const redirect = (path: string): unknown =>
    response.writeHead(307, { location: `${QUEEN_URL}/api/v1${path}` });

  if (method === 'POST' && pathname === '/ask') {
    const job = await queen.submit(chat, undefined, { id }); // only the first one starts a job
    await job.sendEvent(question, searchParams.get('text') ?? '');
  } else if (method === 'POST' && pathname === '/cancel') await queen.job(id).cancel();
  else if (pathname === '/tokens')
    redirect(`/watch/queue/tokens/partition/${encodeURIComponent(id)}`);
  else if (pathname === '/status') redirect(`/jobs/${encodeURIComponent(id)}/watch`);
  else
    response
      .setHeader('content-type', 'text/html')
      .write(readFileSync(new URL('page.html', import.meta.url)));
  response.end();
}

createServer((request, response) => {
  handle(request, response).catch((error: Error) => response.writeHead(500).end(error.message));
}).listen(Number(API_PORT), '127.0.0.1', () => console.log(`Open http://127.0.0.1:${API_PORT}`));
