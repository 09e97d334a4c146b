// Stores of earlier releases, as far as the conversion of data folders needs them.
export { type LmdbSource, readLmdb, writeLmdb } from './lmdb-rows';
export { LMDB_FILE } from './store-file';
export { copyToTables } from './copy-to-tables';
