// The jobs of release 0.4.0, whose clients keep the records as rows of the KV namespace `queen-jobs`.

export {
  adoptNext,
  adoptRow,
  hasUnadopted,
  hasUnadoptedOf,
  plainJobRow,
  unadoptedJob,
} from '../job-adoption/adopt.ts';
export {
  decideJobPut,
  isJobUpdate,
  kvRowOfJob,
  readMissedTime,
  refuseJobOp,
  withJobRows,
} from '../job-kv-view/kv-view.ts';
