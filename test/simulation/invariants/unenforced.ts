// The properties that the product does not have yet. The profile `neighbours` checks them only with `--enforce`.
// A test demands that each still fails on its seed. So the commit that fixes one deletes its line, which enforces it.

import type { Profile } from '../world/profile.ts';

/** By the name of its file, each property and a seed that violates it. */
export const UNENFORCED: Record<string, { readonly property: string; readonly seed: number }> = {
  'submits-run': { property: 'an acknowledged submit is run or removed', seed: 51 },
};

/** The profile with the named properties enforced. */
export function enforcing(profile: Profile, names: readonly string[]): Profile {
  const { neighbours } = profile;
  if (neighbours === undefined) return profile;
  const enforced = names.map((name) => UNENFORCED[name]!.property);
  const unenforced = neighbours.unenforced.filter((property) => !enforced.includes(property));
  return { ...profile, neighbours: { ...neighbours, unenforced } };
}
