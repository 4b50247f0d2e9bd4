// The README's first program. It needs a broker on port 6632: `npm start` or `npm run cluster`.

import { Queen } from 'queen-ts';

const queen = new Queen('http://localhost:6632');
const reports = () => queen.queue('reports');
await reports().config({ preset: 'jobs' }).create(); // retries a failing job for a day

// The jobs of one partition run in order, and partitions run in parallel.
const job = await reports().submit({ pages: 4 }, { partition: 'customer-42' });

const render = reports().group('render').concurrency(8).each();
const worker = render.consume(async ({ partition }) => ({ url: `/${partition}/report.pdf` }));

console.log(await job.result()); // → { url: '/customer-42/report.pdf' }
await worker; // runs until Ctrl-C
