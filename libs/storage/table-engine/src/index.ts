export { type StoreUsage, TableStore, type TableStoreOptions } from './tables/table-store';
export { sizesWithCache, type TableSizes } from './tables/sizes';

// Several versions of each key, in any store.
export {
  Versions,
  type PageOptions,
  type ScanEntry,
  type KeyWindow,
  type ScanPage,
  type Version,
} from './mvcc/versions';
export { keysChangedAfter, visitWrites, type WriteSpan } from './mvcc/changes';
export {
  droppedRows,
  garbageBelow,
  type GarbagePage,
  removeVersion,
  rowsOfRemoval,
  type VersionId,
} from './mvcc/garbage';
export { type Drop, Drops } from './mvcc/drops';
export {
  type StoredPageOptions,
  storedPages,
  type StoredReading,
  type StoredVersions,
  VersionCursor,
} from './mvcc/stored-reads';
export { isCold, prefetchNewest } from './mvcc/value-prefetch';
export type { Piece } from './mvcc/sizes/pieces';
export { sampleKeys } from './mvcc/sizes/sampled-keys';
export { type SurveyOptions, surveyRange } from './mvcc/sizes/survey';
export { mergedPage, type MergedPageOptions } from './mvcc/merged-page';
export { type CountedKey, type KeySpan, SizeEstimate } from './mvcc/sizes/size-estimate';
export type { Part, Parts } from './mvcc/parts-cursor';
