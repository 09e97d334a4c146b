import type { FileSystem } from '@synod/files';
import type { Separators } from '@synod/mapreduce';
import type { Attempt } from '../tasks/attempt';
import type { SplitOrder } from '../tasks/orders';
import type { RowPage, StorePort } from '../tasks/store-port';
import { type Block, Document, type Input, type InputBlock, withoutFirstBytes } from './block';
import { FileInput } from './file-input';
import { takePreamble } from './preamble';

export interface InputContext {
  readonly attempt: Attempt;
  readonly separators: Separators;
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
  let inputBytes = 0;
  let position = 0;
  for await (const { group, shareRead } of split.kind === 'files'
    ? fileBlocks(split, context)
    : storeBlocks(split, context)) {
    const blocks: InputBlock[] = [];
    for (const raw of group) {
      inputBytes += raw.bytes.length;
      raw.document.source = attempt.source;
      const block = raw.offset === 0 ? takePreamble(raw, attempt.settings) : raw;
      if (block.bytes.length === 0 && block.document.format !== 'value') continue;
      const start = position;
      position += Math.max(1, block.bytes.length);
      if (position <= resumeAt) continue;
      const { document, offset, bytes } = start < resumeAt ? withoutFirstBytes(block, resumeAt - start) : block;
      blocks.push({ document, offset, bytes, position: Math.max(start, resumeAt) });
    }
    if (shareRead > 0) attempt.progress.total = position / shareRead;
    yield blocks;
    attempt.progress.report();
  }
  attempt.counters['map-input-bytes'] = inputBytes;
}

async function* fileBlocks(
  { folder, ranges }: SplitOrder & { kind: 'files' },
  { attempt, separators, fileSystem }: InputContext,
): AsyncGenerator<Read> {
  const totalBytes = ranges.reduce((sum, { start, end }) => sum + end - start, 0);
  let finishedBytes = 0;
  for (const range of ranges) {
    const file = new FileInput(fileSystem, folder, range, separators, attempt.settings);
    for await (const block of file.blocks()) {
      yield { group: [block], shareRead: (finishedBytes + file.bytesRead) / totalBytes };
    }
    finishedBytes += range.end - range.start;
  }
}

async function* storeBlocks(
  split: SplitOrder & { kind: 'store' },
  { attempt, store }: InputContext,
): AsyncGenerator<Read> {
  const { format } = attempt.settings;
  const pages = store.pages(split)[Symbol.asyncIterator]();
  for (let bytesRead = 0; ;) {
    const next = await attempt.progress.during(pages.next());
    if (next.done === true) return;
    const group = rowBlocks(next.value, format === 'auto' ? 'value' : format);
    for (const { document, bytes } of group) bytesRead += document.rawName.length + bytes.length;
    yield { group, shareRead: split.bytes > 0 ? Math.min(1, bytesRead / split.bytes) : 0 };
  }
}

function rowBlocks({ bytes, bounds }: RowPage, format: Document['format']): Block[] {
  const blocks: Block[] = [];
  for (let at = 0; at < bounds.length; at += 4) {
    const document = new Document(bytes.subarray(bounds[at], bounds[at + 1]), format);
    blocks.push({ document, offset: 0, bytes: bytes.subarray(bounds[at + 2], bounds[at + 3]) });
  }
  return blocks;
}
