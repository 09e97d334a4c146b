// A bump allocator. Nothing is freed until `resetMemory` frees everything.
import { growMemory } from './host';

/**
 * Number of padding bytes that are safe to read after every allocation. SIMD code needs them, because a vector load may start at the last
 * byte of a string.
 */
export const SLACK: usize = 64;

let top: usize = 0;
let limit: usize = 0;
/** Start and size of the space that is still free in the most recently recycled allocation. */
let spare: usize = 0;
let spareSize: usize = 0;

/** Growable byte array. Growing it may move the bytes to a new address. */
@unmanaged
export class Region {
  start: usize;
  size: usize;
  capacity: usize;

  static create(): Region {
    return changetype<Region>(allocateZeroed(offsetof<Region>()));
  }

  /** Adds uninitialized bytes to the end, and returns their address. */
  @inline extend(size: usize): usize {
    if (this.size + size + SLACK > this.capacity) this.grow(this.size + size + SLACK);
    this.size += size;
    return this.start + this.size - size;
  }

  /** Replaces the content with uninitialized bytes, and returns their address. */
  renew(size: usize): usize {
    this.size = 0;
    return this.extend(size);
  }

  /** Appends a copy of some bytes. For short strings, a loop over vectors is faster than `memory.copy`. */
  @inline append(source: usize, size: usize): void {
    const target = this.extend(size);
    for (let at: usize = 0; at < size; at += 16) v128.store(target + at, v128.load(source + at));
  }

  assign(source: usize, size: usize): void {
    this.size = 0;
    this.append(source, size);
  }

  private grow(needed: usize): void {
    this.capacity = max(needed + needed / 16, 2 * this.capacity);
    const moved = allocate(this.capacity);
    memory.copy(moved, this.start, this.size);
    this.start = moved;
  }
}

/** Input buffer, which JavaScript fills before it calls the kernel. */
export const input = changetype<Region>(memory.data(offsetof<Region>()));
/** Output buffer, which JavaScript reads after a call to the kernel. */
export const output = changetype<Region>(memory.data(offsetof<Region>()));

export function resetMemory(): void {
  top = (__heap_base + 7) & ~7;
  spareSize = input.size = input.capacity = output.size = output.capacity = 0;
}

/** Returns the address of uninitialized memory, aligned to 8 bytes. */
export function allocate(size: usize): usize {
  size = (size + 7) & ~7;
  if (size <= spareSize) {
    spareSize -= size;
    spare += size;
    return spare - size;
  }
  const needed = u64(top) + size + SLACK;
  if (needed > limit) {
    growMemory(f64(needed));
    limit = usize(memory.size()) << 16;
  }
  top += size;
  return top - size;
}

export function allocateZeroed(size: usize): usize {
  const start = allocate(size);
  memory.fill(start, 0, size);
  return start;
}

export function allocateCopy(source: usize, size: usize): usize {
  const copy = allocate(size);
  for (let at: usize = 0; at < size; at += 8) store<u64>(copy + at, load<u64>(source + at));
  return copy;
}

/** Lets later calls of `allocate` reuse a large allocation that is no longer needed. */
export function recycle(start: usize, size: usize): void {
  spare = start;
  spareSize = size;
}

export function allocatedBytes(): usize {
  return top - spareSize;
}

export function reserveInput(size: usize): usize {
  return input.renew(size);
}

export function outputStart(): usize {
  return output.start;
}

export function outputSize(): usize {
  return output.size;
}
