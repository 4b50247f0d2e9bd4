// Lets a test of the version gate treat a released capability as one of a later cluster version.

import { CAPABILITY_VERSIONS } from '../features/cluster-version/capabilities.ts';

/** Until the result is disposed, the capability needs this version. Only what asks for each command is affected. */
export function postponeCapability(name: string, clusterVersion: number): Disposable {
  Object.assign(CAPABILITY_VERSIONS, { [name]: clusterVersion });
  return { [Symbol.dispose]: () => void Reflect.deleteProperty(CAPABILITY_VERSIONS, name) };
}
