// Defines tasks and events. A definition is immutable, and needs no connection.

import { invalidArgument } from '../../errors.ts';
import { nonEmpty } from '../../input/arguments.ts';
import { readSchema } from '../../input/schema.ts';
import type { StandardSchema } from '../../input/schema.ts';
import {
  checkOptions,
  DEFINITION,
  readMs,
  readName,
  readRetries,
  RETRY_OPTIONS,
} from './definition.ts';
import type { Definition } from './definition.ts';
import { SERVE, serve } from './thread.ts';
import type { Contract, Stored, Task, TaskCode, TaskEvent, TaskOptions } from './types.ts';

const OPTIONS = [
  'input',
  'output',
  'run',
  'partition',
  'ordered',
  ...RETRY_OPTIONS,
  'deadline',
  'debounce',
  'keep',
];

type Maybe = StandardSchema | undefined;
type InputOf<Schema> = Schema extends StandardSchema<infer Input, unknown> ? Input : unknown;
type OutputOf<Schema, Otherwise = unknown> =
  Schema extends StandardSchema<unknown, infer Output> ? Output : Otherwise;

type AnyOptions = TaskOptions<never> & {
  readonly input?: Maybe;
  readonly output?: Maybe;
  readonly run?: TaskCode<never, unknown> | undefined;
};

/**
 * Defines a job: its name, input, policy and code. Throws `invalid_argument`.
 *
 * @example
 * const welcome = task('welcome', {
 *   input: User,
 *   async run(user, { step }) {
 *     await step.sleep('settle in', '1d');
 *     await step.run('mail', () => sendTips(user));
 *   },
 * });
 */
export function task<
  In extends StandardSchema,
  Out extends Maybe = undefined,
  Result extends InputOf<Out> = InputOf<Out>,
>(
  name: string,
  options: TaskOptions<OutputOf<In>> & {
    readonly input: In;
    readonly output?: Out;
    readonly run: TaskCode<OutputOf<In>, Result>;
  },
): Task<InputOf<In>, Stored<OutputOf<Out, Result>>>;
/** Without `input`, the type of the input is that of the first parameter of `run`. Options before `run` may see `any`. */
export function task<
  // oxlint-disable-next-line typescript/no-explicit-any
  Keyed = any,
  Out extends Maybe = undefined,
  Result extends InputOf<Out> = InputOf<Out>,
  // The compiler reads the options in order, and settles `Keyed` at the first function that needs it.
  Input = 0 extends 1 & Keyed ? void : Keyed,
>(
  name: string,
  options: TaskOptions<Keyed> & {
    readonly input?: undefined;
    readonly output?: Out;
    readonly run: TaskCode<Input | Keyed, Result>;
  },
): Task<Input, Stored<OutputOf<Out, Result>>>;
/** Without `run`, the task is a contract. `implement()`, or a worker in another language, supplies the code. */
export function task<In extends Maybe = undefined, Out extends Maybe = undefined>(
  name: string,
  options?: TaskOptions<OutputOf<In>> & {
    readonly input?: In;
    readonly output?: Out;
    readonly run?: undefined;
  },
): Contract<InputOf<In>, Stored<OutputOf<Out>>, OutputOf<In>, InputOf<Out>>;
/** A contract with types in place of schemas: `task<Order, Receipt>('charge')`. */
export function task<Input, Result = unknown>(
  name: string,
  options?: TaskOptions<Input> & { readonly run?: undefined },
): Contract<Input, Stored<Result>, Input, Result>;
export function task(name: string, options: AnyOptions = {}): unknown {
  checkOptions('task()', options, OPTIONS);
  const { partition, ordered = partition !== undefined, deadline, keep, debounce, run } = options;
  if (typeof ordered !== 'boolean' || (ordered && partition === undefined))
    throw invalidArgument('ordered must be true or false, and true needs a partition');
  if (debounce !== undefined) checkOptions('debounce', debounce, ['key', 'wait', 'atMost']);
  const waitMs = debounce === undefined ? 0 : readMs('debounce.wait', debounce.wait, 1);
  return define({
    policy: {
      queue: nonEmpty('the name of a task', name),
      isOrdered: ordered,
      ...readRetries(options),
      deadlineMs: deadline === undefined ? undefined : readMs('deadline', deadline, 1),
      keepMs: keep === undefined ? undefined : readMs('keep', keep, 1),
      debounce: debounce && {
        waitMs,
        atMostMs:
          debounce.atMost === undefined
            ? undefined
            : readMs('debounce.atMost', debounce.atMost, waitMs),
      },
      checksResults: options.output !== undefined,
    },
    input: readSchema('input', options.input),
    output: readSchema('output', options.output),
    partition: partition === undefined ? undefined : readFunction('partition', partition),
    debounceKey: debounce && readFunction('debounce.key', debounce.key),
    run: run === undefined ? undefined : (readFunction('run', run) as Definition['run']),
  });
}

function define(definition: Definition): object {
  const implement = (run: Definition['run']): object =>
    define({ ...definition, run: readFunction('the argument of implement()', run) });
  return Object.freeze({
    name: definition.policy.queue,
    [DEFINITION]: definition,
    ...(definition.run === undefined ? { implement } : { isImplemented: true, [SERVE]: serve }),
  });
}

function readFunction<F>(name: string, value: F): F {
  if (typeof value === 'function') return value;
  throw invalidArgument(`${name} must be a function of the input`);
}

/**
 * Defines something that a job can wait for. A schema checks its data when it is sent, and when a step takes it.
 *
 * @example
 * const approval = event('approval', z.object({ by: z.string() }));
 */
export function event<Input, Data, const Name extends string = string>(
  name: Name,
  schema: StandardSchema<Input, Data>,
): TaskEvent<Input, Data, Name>;
/** An event with a type in place of a schema: `event<{ by: string }>('approval')`. A second type keeps its name. */
export function event<Data = unknown, const Name extends string = string>(
  name: Name,
): TaskEvent<Data, Stored<Data>, Name>;
export function event(name: string, schema?: StandardSchema): TaskEvent {
  if (readName('an event', name).startsWith('queen:'))
    throw invalidArgument(`the event "${name}" is reserved: choose a name without "queen:"`);
  return Object.freeze({ name, schema: readSchema('the second argument of event()', schema) });
}
