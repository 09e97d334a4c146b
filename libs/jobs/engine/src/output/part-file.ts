import { gzipSync } from 'node:zlib';
import type { Sink } from '@synod/files';
import type { JobSettings } from '../settings/settings';
import { type LineFormat, lineFormat } from './line-formats';

const BUFFER_BYTES = 256 * 1024;

/** Output file with one line for each pair. */
export class PartFile {
  private readonly lines: LineFormat;
  private readonly buffer = Buffer.allocUnsafe(BUFFER_BYTES);
  private used: number;

  constructor(
    private readonly sink: Sink,
    private readonly settings: JobSettings,
  ) {
    this.lines = lineFormat(settings);
    this.used = this.buffer.write(this.lines.header);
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

  async finish(): Promise<void> {
    this.flush();
    await this.sink.finish();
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
