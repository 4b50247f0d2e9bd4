// Payload validation through Standard Schema, the interface that Zod, Valibot, ArkType and others
// implement. It is declared here so that the package needs no dependency.

import { invalidArgument, QueenError } from '../errors.ts';

/** Issues that an error message names; `results` of the error has them all. */
const ISSUES_SHOWN_MAX = 5;

/** One reason why a value is invalid. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** What a validator returns. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** A validator that implements version 1 of Standard Schema. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** Returns `schema` if it is one, or undefined. */
export function readSchema(
  name: string,
  schema: StandardSchema | undefined,
): StandardSchema | undefined {
  if (schema === undefined || typeof schema?.['~standard']?.validate === 'function') return schema;
  throw invalidArgument(`${name} must be a validator that implements Standard Schema`);
}

/** The error for a payload that has `issues`. */
export function invalidPayload(issues: readonly SchemaIssue[]): QueenError {
  const shown = issues.slice(0, ISSUES_SHOWN_MAX).map(describeIssue).join('; ');
  const hiddenCount = issues.length - ISSUES_SHOWN_MAX;
  const more = hiddenCount > 0 ? `; and ${hiddenCount} more` : '';
  return new QueenError('invalid_payload', `invalid payload: ${shown}${more}`, { results: issues });
}

function describeIssue({ message, path = [] }: SchemaIssue): string {
  const keys = path.map((step) => String(typeof step === 'object' ? step.key : step));
  return keys.length === 0 ? message : `${keys.join('.')}: ${message}`;
}
