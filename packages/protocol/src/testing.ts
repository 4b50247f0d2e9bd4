// The testing entry point of @queen-ts/protocol: generated values for the codecs of other packages, and a gated capability.

export { BROKER_ERROR, POP_OUTCOME } from './testing/outcomes.ts';
export { postponeCapability } from './testing/later-capability.ts';
