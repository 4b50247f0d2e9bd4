// The work that a Kafka thread does for the core thread (ADR 0064). It needs no state of the broker.

export { renderTask } from './fetch/render-task.ts';
export type { RenderTask } from './fetch/render-task.ts';
export type { Rendered } from './fetch/render-lanes.ts';
export type { TaskRunner } from './port/host.ts';
export { decodeTask } from './produce/decode-task.ts';
export type { DecodeResult, DecodeTask } from './produce/decode-task.ts';
export { Decoding } from './produce/decoding.ts';
