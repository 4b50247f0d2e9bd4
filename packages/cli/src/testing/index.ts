// The parts of the continuous backup, for the tests of other workspaces.

export { mergeIncrements } from '../commands/backup/chain/merge.ts';
export { folderTarget } from '../commands/backup/chain/target.ts';
export { BackupSimulation } from './backup-simulation.ts';
