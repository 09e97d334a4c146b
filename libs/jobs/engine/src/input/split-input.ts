import type { FileSystem } from '@synod/files';
import { countNewlines } from '@synod/kernel';
import type { Separators } from '@synod/mapreduce';
import { Namespace, isNamespacedKey } from '@synod/messages';
import type { Attempt } from '../attempt/attempt';
import type { SplitOrder } from '../attempt/orders';
import type { StorePort } from '../attempt/store-port';
import { Manifests } from '../manifest/manifests';
import { type Block, type Input, type InputBlock, sizeOf, withoutFirst } from './block';
import { FileInput } from './file-input';
import type { Demand } from './projection';
import { valueBlock } from './store-values';
import type { Table } from './table';

/** Maximum number of remarks on its input that one attempt writes to the job's log. */
const REMARKS_MAX = 20;
const NEWLINE = 0x0a;

export interface InputContext {
  readonly attempt: Attempt;
  readonly separators: Separators;
  readonly demand?: Demand | undefined;
  /** Whether to count the records for the program: the lines of a text, or whole values of the store. */
  readonly takesBlocks?: boolean | undefined;
  readonly store: StorePort;
  readonly fileSystem: FileSystem;
  /** Position of the first record to yield. An earlier attempt has saved the results of all records before the position. */
  readonly resumeAt: number;
}

/** Result of one read from a file or from the store. */
interface Read {
  readonly group: readonly Block[];
  /** Share of the split that has been read, up to 1. The share is 0 if the size of the split is unknown. */
  readonly shareRead: number;
}

/** Reads the input of a map attempt, without byte order marks and CSV headers. */
export async function* readSplit(split: SplitOrder, context: InputContext): Input {
  const { attempt, resumeAt } = context;
  const scope = scopeOf(split, attempt);
  let position = 0;
  for await (const { group, shareRead } of split.kind === 'files'
    ? fileBlocks(split, context)
    : storeBlocks(split, context)) {
    const blocks: InputBlock[] = [];
    for (const block of group) {
      block.document.scope = scope;
      const size = sizeOf(block);
      if (size === 0 && block.document.format !== 'value') continue;
      const start = position;
      position += Math.max(1, size);
      if (position <= resumeAt) continue;
      const { document, offset, bytes, rows } = start < resumeAt ? withoutFirst(block, resumeAt - start) : block;
      blocks.push({ document, offset, bytes, rows, position: Math.max(start, resumeAt) });
    }
    if (shareRead > 0) attempt.progress.total = position / shareRead;
    yield blocks;
    attempt.progress.report();
  }
}

/**
 * Returns the start of the ids of a split's records. In a job, users see these ids, and two inputs give different ones. In a pipeline, a
 * record has one id in all inputs and stages, so that a bad one counts once.
 */
function scopeOf(split: SplitOrder, { source, settings }: Attempt): string {
  if (settings.stage === undefined) return source === '' ? '' : `${source}:`;
  return split.kind === 'files' ? split.folder.toString() : 'store:';
}

async function* fileBlocks(
  { folder, ranges }: SplitOrder & { kind: 'files' },
  { attempt, separators, demand, takesBlocks = false, fileSystem }: InputContext,
): AsyncGenerator<Read> {
  const totalBytes = ranges.reduce((sum, { start, end }) => sum + end - start, 0);
  let finishedBytes = 0;
  let inputBytes = 0;
  let lineCount = 0;
  const reading = { ...attempt.settings, ...demand };
  const detected = guessReporter(attempt);
  const manifests = new Manifests(fileSystem);
  for (const range of ranges) {
    const file = new FileInput(fileSystem, manifests, folder, range, separators, reading, detected);
    let isLineOpen = false;
    for await (const block of file.blocks()) {
      if (takesBlocks) lineCount += countNewlines(block.bytes);
      isLineOpen = endsInLine(block);
      yield { group: [block], shareRead: (finishedBytes + file.bytesRead) / totalBytes };
    }
    // A split may end between two words. The split with the end of their line counts that line.
    if (isLineOpen && file.endsFile) lineCount++;
    finishedBytes += range.end - range.start;
    inputBytes += file.inputBytes;
  }
  attempt.counters['map-input-bytes'] = inputBytes;
  if (takesBlocks) attempt.counters['map-input-records'] = lineCount;
}

async function* storeBlocks(
  split: SplitOrder & { kind: 'store' },
  { attempt, store, takesBlocks = false }: InputContext,
): AsyncGenerator<Read> {
  const pages = store.pages(split)[Symbol.asyncIterator]();
  const detected = guessReporter(attempt);
  const { keys: prefix } = Namespace.of(attempt.settings.namespace);
  let [keyBytes, valueBytes, recordCount] = [0, 0, 0];
  for (let next; (next = await attempt.progress.during(pages.next())).done !== true;) {
    const { bytes, bounds } = next.value;
    const group: Block[] = [];
    for (let at = 0; at < bounds.length; at += 4) {
      const key = bytes.subarray(bounds[at], bounds[at + 1]);
      const value = bytes.subarray(bounds[at + 2], bounds[at + 3]);
      keyBytes += key.length;
      valueBytes += value.length;
      const block = valueBlock(isNamespacedKey(key) ? prefix.remove(key) : key, value, attempt.settings);
      if (block.document.table !== undefined) detected(block.document.table);
      if (takesBlocks) recordCount += recordsInValue(block);
      group.push(block);
    }
    yield { group, shareRead: split.bytes > 0 ? Math.min(1, (keyBytes + valueBytes) / split.bytes) : 0 };
  }
  attempt.counters['map-input-bytes'] = valueBytes;
  if (takesBlocks) attempt.counters['map-input-records'] = recordCount;
}

function recordsInValue(block: Block): number {
  return block.document.format === 'value' ? 1 : countNewlines(block.bytes) + Number(endsInLine(block));
}

function endsInLine({ bytes }: Block): boolean {
  return bytes.length > 0 && bytes.at(-1) !== NEWLINE;
}

/** Returns a function that counts and logs what detection has decided about a table. */
function guessReporter({ counters }: Attempt): (table: Table) => void {
  // A resumed attempt opens all its documents again.
  counters['skipped-title-lines'] = 0;
  let logged = 0;
  return ({ guesses }) => {
    counters['skipped-title-lines'] += guesses.titleLines;
    for (const remark of guesses.remarks) if (logged++ < REMARKS_MAX) process.stderr.write(`synod: ${remark}\n`);
  };
}
