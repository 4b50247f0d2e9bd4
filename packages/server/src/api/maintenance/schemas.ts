// Bodies and responses of the maintenance routes (wire contract §17).

import { z } from 'zod';
import { Count } from '../fields.ts';

/** `POST /system/maintenance` and `/system/maintenance/pop`. */
export const MaintenanceBody = z.object({ enabled: z.boolean() });

const Mirrored = z
  .literal(true)
  .optional()
  .describe('Every node applies the change. Only in responses to changes.');

/** Both flags. Nothing is ever buffered. */
export const MaintenanceAnswer = z.object({
  maintenanceMode: z.boolean().describe('Pushes are rejected with 503.'),
  popMaintenanceMode: z.boolean().describe('Pops deliver nothing.'),
  bufferedMessages: Count,
  bufferHealthy: z.boolean(),
  mirrored: Mirrored,
});

/** The flag of pops. */
export const PopMaintenanceAnswer = z.object({
  popMaintenanceMode: z.boolean(),
  message: z.string(),
  mirrored: Mirrored,
});
