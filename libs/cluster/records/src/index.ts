// Values.
export { type Fields, isPlain, parseRecord, parseStored, stringifyRecord } from './record-json';
export { HIGHEST, NULL, packed, unpacked } from './tuple';
export { describe, FieldError, naming } from './field-error';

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
} from './definition';
export {
  decodeEntry,
  DEFINITION,
  type IndexEntry,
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
export { ALL_RECORDS, type Filter, filterOf, leadingElements, positionIn, select, type Selection } from './selection';
export { readableRecord, recordsPrefix, standInRows } from './job-input';

// Rows and spans of shards, for people.
export { type Bound, boundAt, rowText, spanText } from './bounds';
