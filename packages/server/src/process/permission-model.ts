// Imports nothing: under the permission model, loading a native module fails with advice that does not help.

/** One line for the operator if this process cannot make a write durable. No `--allow-` flag changes that. */
export function permissionProblem(): string | undefined {
  if (!('permission' in process)) return undefined;
  return "cannot store messages durably, because Node's permission model disables fsync: run it without --permission and --permission-audit, also in NODE_OPTIONS";
}
