import { gzipSync } from 'node:zlib';
import type { FileSystem, Sink } from '@synod/files';
import type { JobSettings, OutputFormat } from '../settings/settings';
import { badPath, PATH_ERRORS } from '../attempt/failure';
import { type LineFormat, lineFormat } from './line-formats';
import type { ResultSink } from '../attempt/result-sink';

const BUFFER_BYTES = 256 * 1024;

/**
 * Output file of one attempt, with one line for each pair. Users see the file only after the master has moved it into the output folder.
 */
export class PartFile implements ResultSink {
  // Every attempt writes its own file from the start, so there are no checkpoints.
  readonly resumed = undefined;
  readonly due = false;
  readonly format: OutputFormat;
  private readonly lines: LineFormat;
  private readonly buffer = Buffer.allocUnsafe(BUFFER_BYTES);
  private used: number;

  constructor(
    private readonly sink: Sink,
    private readonly settings: JobSettings,
  ) {
    this.format = settings.outputFormat;
    this.lines = lineFormat(settings);
    this.used = this.buffer.write(this.lines.header);
  }

  refusal(key: Buffer, value: Buffer): string | undefined {
    return this.lines.refusal(key, value);
  }

  add(key: Buffer, value: Buffer): void {
    for (const piece of this.lines.line(key, value)) this.append(piece);
  }

  /** Adds bytes that are already formatted. */
  append(bytes: Uint8Array): void {
    if (bytes.length > BUFFER_BYTES - this.used) this.flush();
    if (bytes.length > BUFFER_BYTES) return this.write(bytes);
    this.buffer.set(bytes, this.used);
    this.used += bytes.length;
  }

  async save(): Promise<void> {
    this.flush();
  }

  async finish(): Promise<void> {
    this.flush();
    await this.sink.finish();
  }

  async close(): Promise<void> {
    this.sink.close();
  }

  private flush(): void {
    this.write(this.buffer.subarray(0, this.used));
    this.used = 0;
  }

  private write(bytes: Uint8Array): void {
    // A gzip file may consist of several members (RFC 1952, §2.2).
    this.sink.write(this.settings.outputGzip ? gzipSync(bytes) : bytes);
  }
}

/**
 * Creates an output file, but never its parent folder. The folder may be missing because the job has ended, and an ended job must write
 * nothing.
 */
export function createPart(fileSystem: FileSystem, name: string, scratchPrefix: string): Sink {
  try {
    return fileSystem.create(name, `${scratchPrefix}.spool`);
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    if (!PATH_ERRORS.includes(code)) throw error;
    throw badPath(`cannot write the output: ${message}; choose a folder that every worker can write to`);
  }
}
