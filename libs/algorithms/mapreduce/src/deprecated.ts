// Types of release 0.1.0 for the jobs that users write. Such jobs run unchanged.

/** @deprecated Use `JobRecord` of `synod/jobs`. */
export interface MapRecord {
  /** Path of the file below the fixed prefix of the glob, or key in the store. */
  readonly document: string;
  /** Position of the line in the document, in bytes. */
  readonly offset: number;
  /** Text of the line, without its line end. */
  readonly line: string;
  /** Bytes of the line. The view is valid only during the call. */
  readonly bytes: Uint8Array;
}

/** @deprecated Use `Emit` of `synod/jobs`. */
export type Emit = (key: string | number, value: string | number) => void;

/** @deprecated Use `defineJob` of `synod/jobs`. */
export interface MapReduceJob {
  map(record: MapRecord, emit: Emit): void;
  reduce(key: string, values: Iterable<string>, emit: Emit): void;
  combine?(key: string, values: Iterable<string>, emit: Emit): void;
}
