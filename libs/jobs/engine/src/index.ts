// Jobs as users write them.
export * from './jobs';
// Settings, and the file formats that a planner must know.
export { DEFAULT_SETTINGS, type JobSettings, parseSettings, SETTING_RULES } from './settings/settings';
export { inputCondition } from './settings/definition';
export { settingsFor, unknownSource } from './settings/sources';
export { PASSED_VARIABLES, passedVariables } from './settings/variables';
export type { StageDescription } from './pipeline/plan/planner';
export { hasTaggedParam, paramTexts } from './settings/params';
// Input files and output folders.
export {
  findFiles,
  type InputFile,
  type InputFiles,
  type PathCheck,
  type SearchOptions,
  totalBytes,
} from './files/glob-walk';
export { jobOutput, resolveOutput } from './files/job-output';
export type { FileOutput } from './files/output';
export { stagingFolderOf } from './files/output-folder';
export { readManifest } from './manifest/output-manifest';
export { csvHeader, csvLine } from './output/table/table-rows';
export { resultFiles } from './files/result-files';
export { needsScan, parquetSizes, splitStarts, startOfIndivisible } from './files/file-cuts';
// Types of columns, and the one converter of cells.
export { decimalOf } from './cells/column-types';
export { converterOf } from './cells/converter';
export { isDecimal } from './values/decimal';
// Records of one file, outside a job.
export { type FileRecord, type FileRecords, openRecords } from './local/file-records';
export type { Annotation } from './input/projection';
export { type Reading, READING_RULES } from './settings/reading';
// Attempts: the orders that an executor runs, and its reports.
export { Executor } from './tasks/executor';
export { isMachineFault } from './attempt/machine-faults';
export type { ExecutorPorts } from './attempt/ports';
export type * from './attempt/orders';
export { AttemptError, badRecord, type BadRecord, type Failure, type Place } from './attempt/failure';
export { allSkippedReason } from './attempt/all-skipped';
export { describeThrown, userSource } from './values/errors';
export { PROGRESS_MS } from './attempt/progress';
export { readPlace } from './attempt/place-file';
// Port to the map outputs of other workers.
export type { FetchedPiece, LocalFile, PartitionRange, ShuffleClient } from './shuffle/shuffle-client';
// Ports to the store.
export type { RowPage, StorePort } from './attempt/store-port';
export { CALL_RESULTS_MAX, type Checkpoint, type Divide, type LeftAlone, type StoreSink } from './attempt/result-sink';
export {
  addKeyOnce,
  decodeKeyList,
  encodeKeyLists,
  KEY_LIST_PARTS,
  keyListPrefix,
  keyName,
  listedName,
  OUTPUT_MODES,
} from './output/result-keys';
// Bundling of a user's program, for the client.
export { type PackedFile, readSideFiles, withSideFiles } from './user/packed-files';
export {
  type PipelineArguments,
  type PreparedProgram,
  BUNDLE_BYTES_MAX,
  prepareProgram,
  prepareQuery,
} from './bundle/prepare-program';
