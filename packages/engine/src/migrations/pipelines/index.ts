// The pipelines of releases 0.6.0 and 0.7.0 (ADR 0115). An open one becomes a dead letter, and its record stays as it is.

export { FAIL_PIPELINES, failPipeline } from './fail.ts';
export { PIPELINE_REFUSAL, stepChildRetry } from './leftovers.ts';
