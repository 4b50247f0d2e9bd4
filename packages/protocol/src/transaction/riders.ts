// The list of riders.

import { KV_RIDER } from '../kv/rider.ts';
import { POSITIONS_RIDER } from '../positions/rider.ts';
import type { Rider } from './rider.ts';

/** Every rider that the transaction's parser and renderer know. */
export const RIDERS: readonly Rider[] = [KV_RIDER, POSITIONS_RIDER];
