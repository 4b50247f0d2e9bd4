// The pipeline: it splits a document into pages for worker.py, and merges their results.

import { database, queen } from './shared.ts';
import type { Version } from './shared.ts';

const documents = queen.queue<Version>('documents').concurrency(8).each();

await documents.consume(async ({ data, partition }, { step, results, waitFor }) => {
  if (step === 0)
    return waitFor(
      data.pages.map((page, n) => ({
        queue: 'pages',
        partition: `${partition}/${n}`,
        payload: page,
      })),
    );
  const result = results.join('\n');
  // A step may run twice, and then writes the same again.
  await database.query('UPDATE versions SET result = $2 WHERE id = $1', [data.id, result]);
  return { pages: results.length };
});
