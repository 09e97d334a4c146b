// Values.
export { type Fields, isPlain, parseRecord, parseStored, stringifyRecord } from './record-json';
export { HIGHEST, NULL, packed } from './tuple';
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

// Conditions.
export { type Condition, conditionText, EVERYTHING, matches } from './conditions/condition';
export { CONDITION_MAX, conditionOf, isOperator, Operator, type OperatorName } from './conditions/operators';
export { parseCondition, parseOperators } from './conditions/condition-json';
export { type ComparedField, elementsAt } from './conditions/field-values';
export { restrictionOf } from './conditions/implication';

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
