export { LmdbStore, openStore, type StoreOptions, type StoreUsage } from './lmdb-store';
export { checkStorePages } from './store-check';

// Functions that store several versions of each key, in any store.
export { newestVersion, putVersion, readAt, type Version } from './mvcc';
export { TIMESTAMP_MAX } from './mvcc-key';
export { scanPage, type PageOptions, type ScanEntry, type ScanPage } from './mvcc-scan';
