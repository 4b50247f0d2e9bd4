// Stands for a paid API, such as a language model. It answers 429 beyond five calls a second for a customer.

import type { IncomingMessage, ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const calls = new Map<string, number>();
setInterval(() => calls.clear(), 1000).unref();

/** Returns a page in capitals. The page `slow` takes longer than a lease. */
export async function provide(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { customer, page } = (await json(request)) as { customer: string; page: string };
  calls.set(customer, (calls.get(customer) ?? 0) + 1);
  if (calls.get(customer)! > 5) return void response.writeHead(429, { 'retry-after': '1' }).end();
  await sleep(page === 'slow' ? 8000 : 200);
  response.end(JSON.stringify(page.toUpperCase()));
}
