// Streams each answer word by word. After a kill, another worker starts it again, and `at` makes the page overwrite it.

import { setTimeout as sleep } from 'node:timers/promises';
import { endTurn, queen } from './chat.ts';

const answers = queen.queue<{ id: string; prompt: string }>('answers').concurrency(64).each();

await answers.consume(async ({ data: { id, prompt }, partition }, { signal }) => {
  let answer = '';
  for (const word of `You said: ${prompt}`.split(/(?= )/)) {
    await sleep(200, null, { signal }); // stands for a language model
    await queen.queue('chat').send({ id, at: answer.length, word }, { partition });
    answer += word;
  }
  await endTurn(id, 'done', answer);
});
