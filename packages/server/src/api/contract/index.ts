// What a feature needs to declare its routes.

export { mayTake, Reply, returns, takes, takesBytes } from './bodies.ts';
export type { Result, Shown } from './bodies.ts';
export * as parameter from './parameters.ts';
export type { Parameter, Values } from './parameters.ts';
export { feature, rawRoute, route } from './route.ts';
export type { Call } from './route.ts';
