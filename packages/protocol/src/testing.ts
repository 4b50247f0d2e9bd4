// The testing entry point of @queen-ts/protocol: generated values for the codecs of other packages.

export { BROKER_ERROR, POP_OUTCOME } from './testing/outcomes.ts';
