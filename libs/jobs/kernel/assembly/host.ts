// Functions that JavaScript provides.

/** Grows the memory to at least `bytes`. Throws if the memory cannot grow. */
export declare function growMemory(bytes: f64): void;

/** Copies the next block of a sorted run into `input`. Returns false at the end of the run. */
export declare function readRun(run: u32): bool;
