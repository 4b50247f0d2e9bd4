// The jobs of release 0.4.0, whose clients keep the records as rows of the KV namespace `queen-jobs`.

export {
  adoptNext,
  adoptRow,
  hasUnadopted,
  hasUnadoptedOf,
  plainJobRow,
  unadoptedJob,
} from './adopt.ts';
export {
  decideJobPut,
  isJobUpdate,
  kvRowOfJob,
  readMissedTime,
  refuseJobOp,
  withJobRows,
} from './kv-view.ts';
