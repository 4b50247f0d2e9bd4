// Runs the chats. Start as many as you like.

import { Queen } from 'queen-ts';
import { mock } from './mock.ts';
import { chatTask } from './tasks.ts';

const queen = new Queen(process.env['QUEEN_URL'] ?? 'http://localhost:6632');
await queen.work(chatTask(queen, mock(100)), { concurrency: 100 });
