// Makes jobs of the KV rows that the clients of release 0.4.0 wrote.

export {
  adoptNext,
  adoptRow,
  hasUnadopted,
  hasUnadoptedOf,
  plainJobRow,
  unadoptedJob,
} from './adopt.ts';
