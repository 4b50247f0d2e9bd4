// Deno's permissions. The SDK does without whatever it may not read.

interface DenoGlobals {
  readonly Deno?: { readonly permissions?: { querySync?(what: object): { state: string } } };
}

/** False if Deno would throw, or ask its user, for lack of this permission. */
export function isPermitted(permission: Readonly<Record<string, string>>): boolean {
  const status = (globalThis as DenoGlobals).Deno?.permissions?.querySync?.(permission);
  return status === undefined || status.state === 'granted';
}
