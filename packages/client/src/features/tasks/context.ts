// The second argument of a task's code.

import type { StepHost } from './attempt.ts';
import { StepMethods } from './steps.ts';
import type { Steps, TaskContext } from './types.ts';

type Run = StepHost & Pick<TaskContext, 'id' | 'attempt' | 'signal'>;

/** It holds nothing of a delivery, because the code keeps it while its job is suspended. */
export class Context implements TaskContext {
  readonly step: Steps;
  readonly id: string;
  readonly idempotencyKey: string;
  readonly scheduledFor: Date | undefined;
  readonly #run: Run;

  constructor(run: Run) {
    this.step = new StepMethods(run) as unknown as Steps;
    this.id = run.id;
    this.idempotencyKey = run.idempotencyKey;
    this.scheduledFor = run.port!.job.scheduledFor;
    this.#run = run;
  }

  get attempt(): number {
    return this.#run.attempt;
  }

  get signal(): AbortSignal {
    return this.#run.signal;
  }

  get progress(): TaskContext['progress'] {
    return (value) => this.#run.port?.progress(value) ?? Promise.resolve();
  }
}
