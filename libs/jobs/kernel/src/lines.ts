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
  /** Text that is valid until the next piece is requested. */
  readonly bytes: Buffer;
  /** Number of lines that end in the piece. */
  readonly lines: number;
  /** Numbers of keys and pairs that were read for the piece. */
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
