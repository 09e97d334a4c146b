export { type StoreUsage, TableStore, type TableStoreOptions } from './tables/table-store';
export { sizesWithCache, type TableSizes } from './tables/sizes';

// Several versions of each key, in any store.
export {
  Versions,
  type PageOptions,
  type ScanEntry,
  type GarbagePage,
  type KeyWindow,
  type VersionId,
  type WriteSpan,
  type ScanPage,
  type SurveyOptions,
  type Version,
} from './mvcc/versions';
export { type Drop, Drops } from './mvcc/drops';
export {
  type StoredPageOptions,
  storedPages,
  type StoredReading,
  type StoredVersions,
  VersionCursor,
} from './mvcc/stored-reads';
export { isCold, prefetchNewest } from './mvcc/value-prefetch';
export type { Piece } from './mvcc/pieces';
export { mergedPage, type MergedPageOptions } from './mvcc/merged-page';
export { type CountedKey, type KeySpan, SizeEstimate } from './mvcc/size-estimate';
export type { Part, Parts } from './mvcc/parts-cursor';
