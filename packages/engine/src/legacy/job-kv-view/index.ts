// Shows jobs as KV rows to the clients of release 0.4.0.

export {
  decideJobPut,
  isJobUpdate,
  kvRowOfJob,
  readMissedTime,
  refuseJobOp,
  withJobRows,
} from './kv-view.ts';
