import { type Instance, InstancePool } from './instance';

const LAYOUTS = ['pairs', 'keys', 'counts', 'lists'] as const;

/**
 * Form of the output lines.
 * - `pairs`: `key<TAB>value` for each pair
 * - `keys`: the key alone for each pair
 * - `counts`: `key<TAB>number of pairs` for each key
 * - `lists`: `key<TAB>distinct values with commas` for each key
 */
export type Layout = (typeof LAYOUTS)[number];

/** Piece of output text. A piece may end inside a line. */
export interface Lines {
  /** Bytes of the text. They are valid only until the next piece of text is requested. */
  readonly bytes: Buffer;
  /** Number of line endings in this piece of text. */
  readonly lines: number;
  /** Numbers of keys and pairs that were consumed to produce this piece of text. */
  readonly keys: number;
  readonly pairs: number;
}

const pool = new InstancePool();

/** Turns sorted blocks into the text of an output file. */
export function* formatLines(blocks: Iterable<Uint8Array>, layout: Layout): Generator<Lines> {
  const kernel = pool.take();
  try {
    kernel.call.startLines(LAYOUTS.indexOf(layout));
    for (const block of blocks) {
      kernel.write(block);
      kernel.call.openBlock();
      while (kernel.call.formatLines()) yield piece(kernel);
      yield piece(kernel);
    }
    kernel.call.endLines();
    yield piece(kernel);
  } finally {
    pool.giveBack(kernel);
  }
}

function piece(kernel: Instance): Lines {
  const { call } = kernel;
  return {
    bytes: kernel.read(),
    lines: call.formattedLines(),
    keys: call.formattedKeys(),
    pairs: call.formattedPairs(),
  };
}
