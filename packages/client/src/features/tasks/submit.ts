// Submits the job of a task.

import type { ClientParts } from '../../core/client-parts.ts';
import type { Connection } from '../../core/connection.ts';
import type { Settings } from '../../core/options.ts';
import { QueenError } from '../../errors.ts';
import { payloadParser } from '../../input/exact-json.ts';
import { mintJobId } from '../../platform/ids.ts';
import { encodePayload } from '../../produce/items.ts';
import { JobHandle } from '../jobs/handle.ts';
import type { ResultOptions } from '../jobs/result-wait.ts';
import { definitionOf, encodeTaskJob, parseWith, readJob } from './definition.ts';
import type { Definition, Submitter } from './definition.ts';
import { jsonOf } from './input.ts';
import { prepareQueue, workersCheckResults } from './queues.ts';
import type { TaskSubmitOptions } from './types.ts';

/** A client's parser and clock. */
export function submitterOf({ parseJson, timers }: Settings): Submitter {
  return { parse: payloadParser(parseJson), wallNow: () => timers.wallNow?.() ?? Date.now() };
}

/** Resolves once the job is stored. */
export async function submitTask<Result>(
  parts: ClientParts,
  task: unknown,
  input: unknown,
  options: TaskSubmitOptions | undefined,
): Promise<JobHandle<Result>> {
  const { connection, consumers } = parts;
  const definition = definitionOf('submit()', task);
  const read = readJob(definition, input, options, submitterOf(connection.settings));
  const job = read instanceof Promise ? await read : read;
  const span = connection.telemetry?.startSend(job.queue, 1);
  try {
    const id = job.id ?? mintJobId();
    const text = encodeTaskJob(job, id, span?.headers);
    const preparation = prepareQueue(connection.http, definition.policy);
    if (preparation !== undefined) await preparation;
    const submitted = await consumers.jobRoutes.submit(text);
    if (!('id' in submitted))
      throw new QueenError(submitted.code, submitted.error, { body: submitted });
    span?.end();
    // After a lost response, the repeat of the request finds this call's own job.
    const isCreated = job.id === undefined ? submitted.id === id : submitted.created;
    return definition.output === undefined || definition.run !== undefined
      ? new JobHandle(parts, submitted.id, isCreated)
      : new CheckingHandle(parts, submitted.id, isCreated, definition);
  } catch (error) {
    span?.end(error);
    throw error;
  }
}

/** The job of a contract with `output`, whose worker may not know that schema. */
class CheckingHandle<Result> extends JobHandle<Result> {
  readonly #connection: Connection;
  readonly #definition: Definition;

  constructor(parts: ClientParts, id: string, created: boolean, definition: Definition) {
    super(parts, id, created);
    this.#connection = parts.connection;
    this.#definition = definition;
  }

  override async result(options?: ResultOptions): Promise<Result> {
    const stored = await super.result(options);
    return (await checkResult(this.#connection, this.#definition, stored)) as Result;
  }
}

/**
 * A worker with the schema has stored its output, which a transform would refuse or change again. So unless the schema
 * leaves the result as it is, the broker must say whether the task's workers have one. Rejects with `invalid_payload`.
 */
async function checkResult(
  { http, settings }: Connection,
  { output, policy }: Definition,
  stored: unknown,
): Promise<unknown> {
  const { parse } = submitterOf(settings);
  const text = jsonOf(stored);
  let checked: unknown;
  try {
    checked = await parseWith(output!, text === undefined ? stored : parse(text));
  } catch (error) {
    if (await workersCheckResults(http, policy)) return stored;
    throw error;
  }
  if (jsonOf(checked) === text || (await workersCheckResults(http, policy))) return stored;
  return checked === undefined ? undefined : parse(encodePayload(checked));
}
