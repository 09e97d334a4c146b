import { closeSync, fstatSync, openSync, readdirSync, readSync, statSync, writeSync } from 'node:fs';
import path from 'node:path';
import type { Draws } from '@synod/simulation';

/** Byte of a file in which a bit was flipped. */
export interface Flip {
  readonly file: string;
  readonly inode: number;
  readonly offset: number;
  /** Value of the byte after the flip. */
  readonly byte: number;
}

/**
 * Flips one bit in each of up to `count` files of a folder, in place and at any offset. Knows nothing of the files' formats. Skips files that
 * are empty or disappear.
 */
export function flipBits(folder: string, count: number, draws: Draws): Flip[] {
  const names = ifPresent(() => readdirSync(folder)) ?? [];
  const files = names.sort().map((name) => path.join(folder, name));
  const filled = files.filter((file) => (statSync(file, { throwIfNoEntry: false })?.size ?? 0) > 0);
  return draws
    .shuffled(filled)
    .slice(0, count)
    .flatMap((file) => withFile(file, (descriptor) => flipBit(file, descriptor, draws)) ?? []);
}

/** Reports whether the flipped bit is still in its place. A compaction or a quarantine removes it. */
export function remains({ file, inode, offset, byte }: Flip): boolean {
  return (
    withFile(file, (descriptor) => fstatSync(descriptor).ino === inode && byteAt(descriptor, offset) === byte) ?? false
  );
}

function flipBit(file: string, descriptor: number, draws: Draws): Flip | undefined {
  const { size, ino: inode } = fstatSync(descriptor);
  if (size === 0) return undefined;
  // Indexes and footers are a small part of a file, and usually stand at its end.
  const offset = draws.chance(1, 4) ? size - draws.logUniform(1, size) : draws.below(size);
  const before = byteAt(descriptor, offset);
  if (before === undefined) return undefined;
  const byte = before ^ (1 << draws.below(8));
  writeSync(descriptor, Buffer.of(byte), 0, 1, offset);
  return { file, inode, offset, byte };
}

function byteAt(descriptor: number, offset: number): number | undefined {
  const bytes = Buffer.alloc(1);
  return readSync(descriptor, bytes, 0, 1, offset) === 1 ? bytes[0] : undefined;
}

function withFile<T>(file: string, work: (descriptor: number) => T): T | undefined {
  const descriptor = ifPresent(() => openSync(file, 'r+'));
  if (descriptor === undefined) return undefined;
  try {
    return work(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

function ifPresent<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
