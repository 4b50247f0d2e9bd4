// An edge over an engine: commands are planned and reads run at once, as if every entry committed in
// no time. For routes whose responses are what the state says.

import { EngineDriver } from '@queen-ts/engine/testing';
import { nextCronMs } from '../api/schedules/cron/cron.ts';
import type { EdgeConfig } from '../edge.ts';
import { routeCiphers } from '../security/encryption/route-cipher.ts';
import { testEdge } from './test-edge.ts';
import type { TestEdge } from './test-edge.ts';

/** A response with its body taken apart. */
export interface JsonResponse {
  readonly status: number;
  readonly text: string;
  /** The parsed body. */
  readonly body: unknown;
}

/** What a test works with. */
export interface EngineEdge extends TestEdge {
  readonly driver: EngineDriver;
  /** Sends a request; an object as body goes out as JSON, a text as it is. */
  readonly send: (method: string, path: string, body?: object | string) => Promise<JsonResponse>;
  /** GETs and returns the parsed body of a 200. */
  readonly get: <T>(path: string) => Promise<T>;
}

/** Builds the edge of a node. Its wall clock is the engine's time; nodes may share an engine. */
export function engineEdge(
  config: Partial<EdgeConfig> = {},
  driver: EngineDriver = new EngineDriver({}, undefined, nextCronMs),
): EngineEdge {
  const { engine, hashKey } = driver;
  const edge = testEdge({ wallUs: () => driver.nowUs, hashKey, config, settings: engine });
  edge.broker.view = () => driver.engine.view(driver.nowUs);
  Object.defineProperty(edge.broker, 'receiptKeys', { get: () => driver.engine.receiptKeys });
  Object.defineProperty(edge.broker, 'calendar', { get: () => driver.engine.calendar });
  edge.broker.payloads = driver.payloads;
  driver.useCiphers(routeCiphers(edge.edge.config));
  edge.broker.onEncrypts = (queue, tenant) => driver.engine.encrypts(queue, tenant);
  edge.broker.onPop = (command, { requestId }) =>
    driver.cycle(() => driver.engine.plan(command, requestId));
  edge.broker.onSubmit = (command, { requestId }) =>
    driver.cycle(() => driver.engine.plan(command, requestId));
  const send = async (
    method: string,
    path: string,
    body?: object | string,
  ): Promise<JsonResponse> => {
    const text = typeof body === 'object' ? JSON.stringify(body) : body;
    const init = text === undefined ? { method } : { method, body: text };
    const response = await edge.app.request(path, init);
    const answered = await response.text();
    return { status: response.status, text: answered, body: parsed(answered) };
  };
  const get = async <T>(path: string): Promise<T> => {
    const { status, text, body } = await send('GET', path);
    if (status !== 200) throw new Error(`${path} gave ${status}: ${text}`);
    return body as T;
  };
  return { ...edge, driver, send, get };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // Some refusals are plain text.
    return undefined;
  }
}
