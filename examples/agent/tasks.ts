// A chat is one job. Its memory is a local variable, which the stored steps fill again after a crash.

import { event, task } from 'queen-ts';
import type { Queen, StepContext } from 'queen-ts';

export interface Message {
  readonly role: 'user' | 'model' | 'tool';
  readonly text: string;
  /** What the model wants looked up. */
  readonly query?: string;
}

/** The outside services. */
export interface Services {
  model(memory: readonly Message[], step: StepContext): AsyncIterable<Omit<Message, 'role'>>;
  search(query: string, step: StepContext): Promise<string>;
}

export const question = event<string>('question');
export const chat = task<void, { messages: number }>('chat');

/** The task for `queen.work()`. */
export const chatTask = (queen: Queen, services: Services) =>
  chat.implement(async (_, { id, step }) => {
    const memory: Message[] = [];
    // The page writes `text` into message `n` from position `at`, so a step that repeats overwrites itself.
    const show = async (role: Message['role'], text: string, at = 0): Promise<void> => {
      await queen.queue('tokens').send({ n: memory.length, role, at, text }, { partition: id });
    };

    async function think(context: StepContext): Promise<Message> {
      let reply: Message = { role: 'model', text: '' };
      for await (const part of services.model(memory, context)) {
        await show('model', part.text, reply.text.length);
        reply = { ...reply, ...part, text: reply.text + part.text };
      }
      return reply;
    }

    async function search(query: string, context: StepContext): Promise<Message> {
      await show('tool', `search: ${query}`);
      return { role: 'tool', text: await services.search(query, context) };
    }

    for (;;) {
      const text = await step.waitForEvent('question', question, { timeout: '1d' });
      if (text === undefined) return { messages: memory.length };
      await step.run('show', () => show('user', text));
      memory.push({ role: 'user', text });
      for (;;) {
        const reply = await step.run('think', think, { timeout: '2m' });
        memory.push(reply);
        const { query } = reply;
        if (query === undefined) break;
        memory.push(await step.run('search', (context) => search(query, context)));
      }
    }
  });
