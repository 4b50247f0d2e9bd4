// What a contestant of the benchmark `features` gets, and the three ways to time one.

import { setTimeout as sleep } from 'node:timers/promises';
import type * as Sdk from '@queen-ts/client';
import type { Stage } from '../runner/stage.ts';
import { inParallel, timed, timeIsUp, until } from '../runner/timing.ts';

/** Callers rest while so many of their messages have not arrived. */
const BACKLOG_MAX = 20_000;

/** Rows of a file, and stored messages for the reads, for each second of the measurement. */
const ROWS_PER_SECOND = 20_000;

/** A fresh cluster with a client, and the sizes of the load. */
export interface Scene {
  readonly stage: Stage;
  readonly urls: readonly string[];
  /** The addresses of the Kafka ports, if the feature needs them. */
  readonly brokers: readonly string[];
  readonly sdk: typeof Sdk;
  readonly queen: Sdk.Queen;
  readonly payload: { readonly filling: string };
  readonly entities: number;
  readonly callers: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
}

/** One contestant. */
export interface Feature {
  /** The target for its rate divided by that of `beside`, by default a plain message. */
  readonly ratioMin?: number;
  readonly beside?: string;
  readonly needsKafka?: boolean;
  /** Resolves with its rate. */
  readonly measure: (scene: Scene) => Promise<number>;
}

/** Contestants by name. */
export type Features = Readonly<Record<string, Feature>>;

/** What a caller does once. */
export type Call = (entity: string) => Promise<unknown>;

/** Counts what has arrived. */
export type Arrive = (count?: number) => void;

/** Keeps the callers busy, and fails unless all that they have sent arrives. */
export function arrivals(
  start: (scene: Scene, arrive: Arrive) => Call | Promise<Call>,
): Feature['measure'] {
  return async (scene) => {
    let [sent, arrived] = [0, 0];
    const call = await start(scene, (count = 1) => void (arrived += count));
    const rate = async (seconds: number): Promise<number> => {
      const [isOver, before] = [timeIsUp(seconds), arrived];
      const loop = async (): Promise<void> => {
        while (!isOver())
          await (sent - arrived > BACKLOG_MAX ? sleep(5) : call(`e${sent++ % scene.entities}`));
      };
      const elapsedMs = await timed(() => inParallel(scene.callers, loop));
      return ((arrived - before) * 1000) / elapsedMs;
    };
    await rate(scene.warmupSeconds);
    const measured = await rate(scene.seconds);
    await until('all messages to arrive', () => arrived >= sent, 120_000);
    return measured;
  };
}

/** For a call that is done when it returns. */
export function calls(start: (scene: Scene) => Call | Promise<Call>): Feature['measure'] {
  return arrivals(async (scene, arrive) => {
    const call = await start(scene);
    return (entity) => call(entity).then(() => arrive());
  });
}

/** For work on a known number of messages. `start` is not timed. */
export function bulk(
  start: (scene: Scene, count: number) => Promise<() => Promise<unknown>>,
): Feature['measure'] {
  return async (scene) => {
    const count = Math.ceil((ROWS_PER_SECOND * scene.seconds * 240) / scene.payload.filling.length);
    return (count * 1000) / (await timed(await start(scene, count)));
  };
}
