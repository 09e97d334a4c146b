export { LevelStore, type LevelStoreOptions } from './level/level-store';
export { LmdbStore, openStore, type StoreOptions, type StoreUsage } from './lmdb-store';
export { checkStorePages } from './store-check';

// Several versions of each key, in any store.
export {
  Versions,
  type PageOptions,
  type ScanEntry,
  type GarbagePage,
  type VersionId,
  type ScanPage,
  type Version,
} from './mvcc/versions';
