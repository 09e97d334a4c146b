// Values.
export {
  copyOfStored,
  DEPTH_MAX,
  encodeNewRecord,
  type Fields,
  isPlain,
  isTag,
  parseRecord,
  parseRecordLine,
  parseStored,
  parseTagged,
  parseWholeRecord,
  STORED_LENGTH_MAX,
  stringifyName,
  stringifyPlain,
  stringifyRecord,
  stringifyTagged,
  stringifyValue,
  STORED_MARK,
} from './record-json';
export { surplusFieldOf } from './checked-copy';
export { HIGHEST, NULL, packed } from './tuple';
export { describe, FieldError, naming } from './field-error';

// Shape of a collection, and its rows.
export {
  asDeclared,
  asDropping,
  checkName,
  checkNotRestoring,
  checkSameKey,
  type Declaration,
  type DeclaredIndex,
  decodeDefinition,
  type Definition,
  encodeDefinition,
  type Index,
  INDEX_LISTS,
  fieldTextsOf,
  lacksArrayMarks,
  whereOf,
  hasRules,
  storesFields,
  isHiddenIndex,
  INDEX_FIELDS_MAX,
  namesDirection,
} from './definition';
export { type Info, infoOf } from './info';
export { isOrdering, orderedField, Ordering, RELEVANCE, relevanceOperandsIn, sortedPathsOf } from './ordering';
export { storedCondition, withIndexOptions } from './index-options';
export { checkIndexPaths } from './index-paths';
export {
  decodeEntry,
  DEFINITION,
  ENTRIES,
  indexPlace,
  hasDependents,
  jsonOf,
  Layout,
  linkedKey,
  type Place,
  progressPlace,
  recordOf,
  RECORDS,
  recordsOrIndexOf,
} from './layout';

// Conditions.
export { RecordWork } from './conditions/record-work';
export {
  type Condition,
  conditionText,
  conjunction,
  disjunction,
  EVERYTHING,
  isUnclear,
  matches,
  testsOf,
  withoutGaps,
  withTests,
  wordsTestsOf,
} from './conditions/condition';
export {
  CONDITION_MAX,
  conditionOf,
  isOperator,
  Operator,
  OPERATOR_NAMES,
  operatorName,
  type OperatorName,
} from './conditions/operators';
export { parseCondition, parseOperators } from './conditions/condition-json';
export { type ComparedField, elementsAt, valuesAt } from './conditions/field-values';
export { dividedCondition, hasTestsOf } from './conditions/related-condition';
export { doubtAbout, topNamesOf } from './conditions/unclear-paths';
export { restrictionOf } from './conditions/implication';

// Fields and types that a schema allows.
export { type JsonSchema, referredBy, type Subschema, withSubschemas } from './shape/keywords';
export { checkedShape, isShapeKeyword, SHAPE_BYTES_MAX, SHAPE_DEPTH_MAX } from './shape/checked-shape';
export { Pattern } from './shape/patterns';
export { ShapeValidator } from './shape/validator';
export { checkWriter } from './rules/shape-guard';
export { RecordShape, recordShapeOf } from './shape/record-shape';
export { ShapeCheck, typesText } from './shape/shape-check';
export { ShapeNode } from './shape/shape-node';

// Checks and references, and the changes of a definition.
export {
  asDeclaredReference,
  type Check,
  type DeclaredCheck,
  type DeclaredReference,
  DELETE_ACTIONS,
  isBrokenRule,
  type Reference,
} from './rule';
export { findViolations, type RuleTest, testOf } from './rules/violations';
export { conditionOfCheck } from './rules/checks';
export {
  childRange,
  childSources,
  isEnforced,
  keyEntryOf,
  parentMissing,
  parentPlace,
  readyChildSource,
  siblingOf,
} from './rules/references';
export {
  isOutdated,
  PART_LISTS,
  type PartKind,
  withDeclaration,
  withDropped,
  withoutPart,
  withReadyIndex,
} from './rules/declaring';
export {
  addReferences,
  checkReferences,
  type Definitions,
  keyIndexOf,
  removeReference,
  withChildIndexes,
  withoutReferences,
} from './rules/linking';

// Plans.
export {
  ALL_RECORDS,
  decidingRelations,
  dependsOnRelations,
  type Query,
  queryOf,
  relatedText,
  type Relation,
  type Selection,
  selectsAll,
  sortsByRelation,
  wholeConditionOf,
  withoutVersions,
} from './plans/query';
export { type Search, searchOf } from './plans/search';
export { indexSearchOf, Readings } from './plans/index-search';
export { storedRangeOf } from './plans/stored-range';
export {
  type Choice,
  continuedPlan,
  hasFilter,
  keepsPositions,
  type Plan,
  planOf,
  sortsInMemory,
} from './plans/planner';
export { type Position, positionIn } from './plans/positions';
export type { Explanation } from './plans/explain';

// Reads.
export type { RowView, ViewPage, ViewRange } from './row-view';
export type { ByteRange } from './layout';
export {
  cursorOverRows,
  keepRows,
  keyOfPlace,
  placeInKey,
  type RowCursor,
  type Holders,
  type StepView,
  stepViewOf,
  type RangeList,
  type RangesPage,
  type StoredPage,
  type StoredRow,
  storedRowOf,
} from './step-view';
export {
  CollectionReader,
  type KnownDefinition,
  type OpenCollection,
  readDefinitions,
  withEitherSide,
  type Writer,
} from './collection-reader';
export { newCursorSecret } from './queries/cursor-seal';
export { type FoundPage, PAGE_RECORDS, type PageRequest, readFirst, readPage } from './queries/page';
export { countMatches, Execution, explainQuery, type QueryScope, rehearse, WASTE } from './queries/execution';
export { REJECTED_AHEAD_MAX } from './queries/merged-steps';
export type { Match, Spent } from './queries/step';
export { StepRecord } from './queries/step-record';
export { decodeStep, type RemoteStep } from './queries/step-text';
export { runBatch, runStep } from './queries/remote-step';
export { checkCollection } from './check';
export { readableRecord, recordsPrefix, standInRows } from './job-input';
export { planJobQuery, type QueryPart, type QuerySpan, readQueryPart } from './job-query';

// Totals.
export { pathsOf, UNITS } from './totals/aggregation';
export { DISTINCT_BYTES_MAX } from './totals/distinct-budget';
export { AGGREGATE_OPTIONS, periodCall, reportOf } from './totals/report';
export { totalsOf } from './queries/totals-of';
export { parseGroups, totalsTable } from './totals/report-text';

// Relations.
export {
  allRelations,
  checkStored,
  RelationCall,
  relationsReadBy,
  selectionOf,
  withoutRelations,
} from './relations/relation';
export { checkSharedScope } from './relations/shared-scope';
export { type Link, linkCondition, LinkLookup, reachOf, unionOf } from './relations/links';
export { parseQuery, type WrittenQuery } from './relations/relation-json';
export { Inclusion, joinedRecord, type JoinedRow, type Relations, type Visit } from './inclusion/inclusion';
export { relationsBy, rowsWithRelations } from './inclusion/related-steps';
export { explainSelection } from './inclusion/explain-relations';
export { allEnded } from './all-ended';

// Writes.
export { type Change, changeOf, type Draft, encodeDraft, withFields } from './draft';
export { type Amounts, amountsOf, checkKeepsKey, incremented } from './increment';
export {
  atRecord,
  type Edit,
  conditionalOf,
  type PlannedWrite,
  plannedEntries,
  plannedWrite,
  mutationOf,
  planEntries,
  checkInsert,
  planRows,
  planWrite,
  storedEntries,
  type Replacement,
  type WritePlan,
} from './write-plan';

// Queries outside the SDK.
export { type OptionWords, parseSort, REQUEST_FIELDS, rewordAdvice, sortOptionOf, withAdviceIn } from './query-text';

// Rows and spans of shards, for people.
export { type Bound, boundAt, rowText, spanText } from './bounds';
export { JSON_TOKENS, fitsNumber, isDecimal, lossIn } from './exact-values';
export { type ParsedTime, parseTime } from './iso-times';
export { parseWithTags, stringifyWithTags, untag } from './record-json';
export { ExactSum } from './totals/exact-sum';
export { parseJson, survivesParsing } from './foreign-json';
export { refuseOperators } from './update-operators';
export { jsonSizeOf } from './json-size';
