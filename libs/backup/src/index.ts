export { checkEmpty, saveBackup, saveRows } from './save';
export { verifyBackup } from './verify';
export { restoreBackup, type Restored, type RestoreRest } from './restore';
export { Scratch } from './scratch';
export { followBackup } from './follower/follower';
export type { FollowEvent } from './follower/options';
export { Catalog } from './catalog/catalog';
export { type Coverage, recentCoverage, storeOnlySpans, wholeCoverage, type Window } from './catalog/windows';
export { verifyFollowed } from './catalog/verify';
export { type Moment, type MomentOptions, openMoment, openSaved, restoreMoment } from './moment/moment';
export type { CoordinationMoment } from './coordination-state';
export { CoordinationGap } from './moment/coordination-moment';
export { type Manifest, totalsOf } from './manifest';
export type { OnProgress, Progress } from './progress';
export { readSnapshot, SNAPSHOT_FILE } from './snapshot-file';
export { CoordinationRestore, type RestoredCoordination } from './coordination';
export type { BackupFolder, BadFile } from './files';
export { BucketFolder } from './folders/bucket-folder';
export { DiskFolder } from './folders/disk-folder';
export { LocalFolder } from './folders/local-folder';
export {
  type CollectionRestore,
  restoreCollection,
  type RestoredCollection,
  type SavedCollection,
} from './collection/restore-collection';
export { abandonRestore, storedDefinition } from './collection/reservation';
export type { RowSource } from './collection/saved-collection';
