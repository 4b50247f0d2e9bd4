// The names of consumer groups.

/** The group of consumers that name none. */
export const QUEUE_MODE = '__QUEUE_MODE__';

/** A group's name as the console shows it. */
export function groupLabel(group: string): string {
  return group === QUEUE_MODE ? '(queue mode)' : group;
}
