// Makes jobs of the KV rows that the clients of release 0.4.0 write.

export {
  adoptJob,
  adoptNext,
  adoptRow,
  hasUnadopted,
  hasUnadoptedOf,
  jobOfValue,
  plainJobRow,
  rowBytesOf,
  unadoptedJob,
} from './adopt.ts';
