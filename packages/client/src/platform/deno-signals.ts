// Finds listeners that were added with `Deno.addSignalListener`, which `process.listeners()` does not list. Deno holds
// one resource for each signal that has listeners, so it outlasts the removal of ours only if there is another.

interface DenoGlobals {
  readonly Deno?: { readonly internal: symbol } & Record<
    symbol,
    { readonly core?: { resources?(): Record<string, string> } } | undefined
  >;
}

const { Deno } = globalThis as DenoGlobals;

/** Whether a signal has a listener besides `own`, which must be its only one on `process`. False outside Deno. */
export function hasDenoListener(signal: NodeJS.Signals, own: NodeJS.SignalsListener): boolean {
  if (Deno === undefined) return false;
  const count = (): number =>
    Object.values(Deno[Deno.internal]?.core?.resources?.() ?? {}).filter((it) => it === 'signal')
      .length;
  const before = count();
  process.off(signal, own);
  // Also if Deno stops listing its resources: a late exit costs less than one during the application's shutdown.
  const isKept = count() === before;
  process.on(signal, own);
  return isKept;
}
