// Which Node.js the program needs. Imports nothing: it is asked before anything newer is loaded.

/** The oldest one that the bundles work on; `engines` of the published package says the same. */
export const NODE_VERSION_MIN = 26;

/** One line for the operator if `version`, like `24.21.0`, is too old. */
export function nodeVersionProblem(version: string): string | undefined {
  if (Number.parseInt(version, 10) >= NODE_VERSION_MIN) return undefined;
  return `needs Node.js ${NODE_VERSION_MIN} or newer, this is ${version}`;
}
