// The package's entry for browsers, and the list of its exports. On Node, node.ts is loaded instead.

export { QueenError } from './errors.ts';
export { Queen } from './queen.ts';

export type { Message } from './consume/message.ts';
export type { Fetch } from './http/fetch-transport.ts';
export type { QueenOptions } from './options.ts';
export type { Timers } from './timers.ts';
