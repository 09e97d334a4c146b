// Values.
export { type Fields, isPlain, parseRecord, parseStored, stringifyRecord } from './record-json';
export { HIGHEST, NULL, packed } from './tuple';
export { describe, FieldError } from './field-error';

// Shape of a collection, and its rows.
export {
  asDropping,
  checkName,
  checkNotRestoring,
  checkSameIndex,
  checkSameKey,
  type Declaration,
  type DeclaredIndex,
  decodeDefinition,
  type Definition,
  encodeDefinition,
  type Index,
  withDeclaration,
  withReadyIndex,
} from './definition';
export {
  decodeEntry,
  DEFINITION,
  indexPlace,
  jsonOf,
  Layout,
  linkedKey,
  type Place,
  progressPlace,
  recordOf,
  RECORDS,
} from './layout';

// Queries.
export {
  ALL_RECORDS,
  type Filter,
  filterOf,
  leadingElements,
  positionIn,
  select,
  type Selection,
  uniqueIndexOf,
} from './selection';
export {
  CollectionReader,
  type FoundPage,
  type Match,
  type OpenCollection,
  PAGE_RECORDS,
  type PageRequest,
  readDefinitions,
  type RowView,
  type ViewRange,
} from './collection-reader';
export { checkCollection } from './check';
export { readableRecord, recordsPrefix, standInRows } from './job-input';

// Writes.
export { type Change, changeOf, type Draft, encodeDraft } from './draft';
export { atRecord, type Edit, mutationOf, planEntries, planWrite, type Replacement } from './write-plan';

// Rows and spans of shards, for people.
export { type Bound, boundAt, rowText, spanText } from './bounds';
