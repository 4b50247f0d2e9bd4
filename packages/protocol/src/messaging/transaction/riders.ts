// The list of riders.

import { JOBS_RIDER } from '../../features/jobs/rider.ts';
import { KV_RIDER } from '../../features/kv/rider.ts';
import { TIMERS_RIDER } from '../../features/timers/rider.ts';
import { POSITIONS_RIDER } from '../positions/rider.ts';
import type { Rider } from './rider.ts';

/** In the order of their results. */
export const RIDERS: readonly Rider[] = [KV_RIDER, TIMERS_RIDER, POSITIONS_RIDER, JOBS_RIDER];
