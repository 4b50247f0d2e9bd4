// Converts a document: it calls worker.py for each page, and stores the merged result.

import { convert, database, page, queen } from './shared.ts';

await queen.work(
  convert.implement(async ({ id, pages }, { step, progress }) => {
    let done = 0;
    const texts = await Promise.all(
      pages.map(async (text) => {
        const converted = await step.call('page', page, text);
        void progress({ done: (done += 1), total: pages.length });
        return converted;
      }),
    );
    await step.run('store', async () => {
      await database.query('UPDATE versions SET result = $2 WHERE id = $1', [id, texts.join('\n')]);
    });
    return { pages: texts.length };
  }),
);
