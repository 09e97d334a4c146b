import { isAscii } from 'node:buffer';

/** Size of the pieces in which a block is decoded. A substring that user code keeps holds on to its whole piece, so pieces are small. */
const PIECE_BYTES = 1024;

/** Decodes the records of a block. Neighbouring ASCII records share one call into Node, which costs more than the decoding itself. */
export class BlockText {
  private ascii: boolean | undefined = undefined;
  private piece = '';
  private pieceStart = 0;

  constructor(private readonly bytes: Buffer) {}

  /** Returns the text of a range, or undefined if the block has bytes beyond ASCII. */
  asciiSlice(start: number, end: number): string | undefined {
    if (!(this.ascii ??= isAscii(this.bytes))) return undefined;
    if (start < this.pieceStart || end > this.pieceStart + this.piece.length) {
      this.piece = this.bytes.toString('latin1', start, Math.max(end, start + PIECE_BYTES));
      this.pieceStart = start;
    }
    return this.piece.slice(start - this.pieceStart, end - this.pieceStart);
  }
}
