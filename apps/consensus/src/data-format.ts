import { FORMATS } from '@synod/runtime';

/** Contents of a data folder's VERSION file: the service name and the on-disk format version. */
export const DATA_FOLDER = {
  service: 'consensus',
  format: FORMATS.consensusFolder,
  // Until the upgrade is finalized, a member can step back to the previous release, which opens this format.
  initialFormat: 2,
} as const;

/** Subfolder of the data folder that holds the write-ahead log. */
export const WAL_FOLDER = 'wal';

/** Subfolder of the data folder that holds the store. */
export const TABLES_FOLDER = 'tables';

/** First byte of the keys under which the coordination service stores its data. */
export const STORE_PREFIX = Buffer.from([1]);
