import { KERNEL_BASE64 } from './gen/binary';

/** Exports of `../assembly/index.ts`. WebAssembly returns a boolean as 0 or 1. */
interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer; grow(pages: number): number };
  allocatedBytes(): number;
  resetMemory(): void;
  reserveInput(size: number): number;
  outputStart(): number;
  outputSize(): number;

  startTable(fold: number, seed: number): void;
  addBlock(): void;
  useValue(): void;
  addLines(): void;
  addWhitespaceWords(): void;
  addUnicodeWords(): void;
  addedPairs(): number;
  addedDigest(): bigint;
  orderByKey(): void;
  orderByPartition(count: number): void;
  drainBlock(partition: number): number;

  listMarks(delimiter: number, base: number): void;
  countNewlines(): number;
  formatDays(): void;
  formatTimes(digits: number, width: number): void;
  narrowIntegers(): 0 | 1;
  sumByCode(codeCount: number): 0 | 1;

  startMerge(runs: number): void;
  mergeBlock(): 0 | 1;

  startLines(layout: number): void;
  openBlock(): void;
  formatLines(): 0 | 1;
  endLines(): void;
  formattedLines(): number;
  formattedKeys(): number;
  formattedPairs(): number;
}

// TypeScript declares this global only for browsers.
declare const WebAssembly: {
  Module: new (binary: Uint8Array) => object;
  Instance: new (module: object, imports: object) => { exports: Exports };
};

const PAGE_BYTES = 64 * 1024;
/** Maximum memory of one WebAssembly instance. The limit ensures that every address fits into a signed 32-bit integer. */
const MEMORY_BYTES_MAX = 2 ** 31;
/**
 * Maximum memory that a pool keeps in idle kernel instances for later tasks. The limit is needed because WebAssembly memory never shrinks.
 */
const IDLE_BYTES_MAX = 384 * 1024 * 1024;

/** Error thrown when pairs exceed the kernel's memory limit. The same error would occur on every machine. */
export class MemoryLimitError extends RangeError {}

let compiled: object | undefined;

/** Running copy of the kernel, with its own memory. */
export class Instance {
  readonly call: Exports;
  /** Inputs of the current merge. */
  runs: readonly Iterator<Uint8Array>[] = [];
  private memory: Buffer;

  constructor() {
    compiled ??= new WebAssembly.Module(Buffer.from(KERNEL_BASE64, 'base64'));
    const host = { growMemory: (bytes: number) => this.grow(bytes), readRun: (run: number) => this.readRun(run) };
    this.call = new WebAssembly.Instance(compiled, { host }).exports;
    this.memory = Buffer.from(this.call.memory.buffer);
  }

  get memoryBytes(): number {
    return this.memory.length;
  }

  /** Copies the input for the next call into the kernel. */
  write(input: Uint8Array): void {
    const start = this.call.reserveInput(input.length);
    this.memory.set(input, start);
  }

  /** Copies typed arrays into the kernel, one after the other, as the input for the next call. */
  writeColumns(...columns: readonly ArrayBufferView[]): void {
    let at = this.call.reserveInput(columns.reduce((sum, { byteLength }) => sum + byteLength, 0));
    for (const { buffer, byteOffset, byteLength } of columns) {
      this.memory.set(new Uint8Array(buffer, byteOffset, byteLength), at);
      at += byteLength;
    }
  }

  /** Returns the output of the last call. The bytes are valid until the next call. */
  read(): Buffer {
    const start = this.call.outputStart();
    return this.memory.subarray(start, start + this.call.outputSize());
  }

  private grow(needed: number): void {
    if (needed <= this.memory.length) return;
    if (needed > MEMORY_BYTES_MAX) {
      throw new MemoryLimitError('sorting needs more than the limit of 2 GiB of memory; emit smaller keys and values');
    }
    const size = Math.min(1.25 * needed + 16 * PAGE_BYTES, MEMORY_BYTES_MAX);
    this.call.memory.grow(Math.ceil((size - this.memory.length) / PAGE_BYTES));
    this.memory = Buffer.from(this.call.memory.buffer);
  }

  private readRun(run: number): boolean {
    const next = this.runs[run]!.next();
    if (next.done !== true) this.write(next.value);
    return next.done !== true;
  }
}

let scratch: Instance | undefined;

/** Returns an empty instance for work that keeps no state in the kernel. The instance is valid until the next call. */
export function scratchInstance(): Instance {
  scratch ??= new Instance();
  scratch.call.resetMemory();
  return scratch;
}

/** Pool of idle kernel instances. A task that reuses an instance allocates nothing and causes no page faults. */
export class InstancePool {
  private readonly idle: Instance[] = [];

  /** Returns the idle instance with the most memory, or a new instance. */
  take(): Instance {
    return this.idle.sort((a, b) => a.memoryBytes - b.memoryBytes).pop() ?? new Instance();
  }

  giveBack(instance: Instance): void {
    const bytes = this.idle.reduce((sum, { memoryBytes }) => sum + memoryBytes, instance.memoryBytes);
    if (bytes <= IDLE_BYTES_MAX) this.idle.push(instance);
  }
}
