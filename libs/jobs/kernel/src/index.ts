export { BlockWriter } from './block';
export { type Fold, partitionCount, type Partitioning, Table, type WordRule } from './table';
export { mergeRuns } from './merge';
export { Groups } from './groups';
export { formatLines, type Layout, type Lines } from './lines';
export { csvMarks } from './marks';
export { Xxh64 } from './checksum';
export { MemoryLimitError } from './instance';
export { isoDays, isoTimes } from './times';
