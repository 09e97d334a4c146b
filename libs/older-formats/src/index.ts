// Stores of earlier releases, and their conversion to tables.
export { LmdbRows } from './lmdb/lmdb-rows';
export { LevelRows } from './leveldb/level-rows';
export { copyToTables } from './copy-to-tables';

// Snapshots of the coordination service that release 0.1.0 saved.
export { FirstSnapshot } from './first-snapshot';
