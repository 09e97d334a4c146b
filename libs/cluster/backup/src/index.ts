export { checkEmpty, saveBackup, saveRows } from './save';
export { verifyBackup } from './verify';
export { restoreBackup, type Restored } from './restore';
export { type Manifest, totalsOf } from './manifest';
export type { OnProgress, Progress } from './progress';
export { readSnapshot } from './snapshot-file';
export { CoordinationRestore, type RestoredCoordination } from './coordination';
export type { BackupFolder } from './files';
export { BucketFolder } from './bucket-folder';
