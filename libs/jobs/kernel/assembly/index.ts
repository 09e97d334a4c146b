// Functions that JavaScript calls. `../src/instance.ts` declares their types.
export { allocatedBytes, outputSize, outputStart, reserveInput, resetMemory } from './memory';
export { addBlock, addedDigest, addedPairs, startTable, useValue } from './fold';
export { addLines, addUnicodeWords, addWhitespaceWords } from './words';
export { listMarks } from './marks';
export { countNewlines } from './newlines';
export { drainBlock, orderByKey, orderByPartition } from './drain';
export { mergeBlock, startMerge } from './merge';
export { endLines, formatLines, formattedKeys, formattedLines, formattedPairs, openBlock, startLines } from './lines';
export { formatDays, formatTimes } from './times';
export { narrowIntegers, sumByCode } from './columns';
