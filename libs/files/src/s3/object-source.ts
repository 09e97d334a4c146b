import type { FileState, Source } from '../file-system';
import type { ObjectName } from '../places';
import { Download } from './download';
import { broken, type S3Request, type S3Requests } from './requests';
import { S3Error } from './s3-error';

/** Minimum and maximum size of a request for which the caller gave no end. The size doubles while the caller reads on. */
const READ_AHEAD_BYTES = { min: 16 * 1024, max: 16 * 2 ** 20 } as const;

/** Returns the stamp of an object. */
export function objectStamp(size: number, etag: string): string {
  return `${size} ${bare(etag)}`;
}

export function stampedEtag(stamp: string): string {
  return stamp.slice(stamp.indexOf(' ') + 1);
}

/** Returns an entity tag without its quotes, which some servers omit. */
function bare(etag: string): string {
  return etag.replace(/^(W\/)?"|"$/g, '');
}

/** One version of an object. Each request names the version's entity tag, so a reader never mixes two versions. */
export class ObjectSource implements Source {
  readonly size: number;
  private readonly etag: string;
  private download: Download | undefined;
  private readAheadBytes: number = READ_AHEAD_BYTES.min;

  constructor(
    private readonly requests: S3Requests,
    private readonly name: ObjectName,
    private readonly stamp: string,
  ) {
    this.size = parseInt(stamp, 10);
    this.etag = stampedEtag(stamp);
  }

  async read(offset: number, into: Uint8Array, until = 0): Promise<number> {
    const wanted = Math.max(0, Math.min(into.length, this.size - offset));
    for (let filled = 0; filled < wanted;) {
      // Each piece has its own retries, so a download that advances never gives up.
      filled += await this.requests.retry(() => this.readPiece(offset + filled, into.subarray(filled, wanted), until));
    }
    return wanted;
  }

  async slice(start: number, end: number): Promise<Buffer<ArrayBuffer>> {
    const bytes = Buffer.allocUnsafeSlow(Math.max(0, Math.min(end, this.size) - start));
    const own = new ObjectSource(this.requests, this.name, this.stamp);
    try {
      await own.read(start, bytes, end);
      return bytes;
    } finally {
      own.close();
    }
  }

  state(): FileState {
    return 'intact';
  }

  close(): void {
    this.download?.close();
    this.download = undefined;
  }

  private async readPiece(offset: number, into: Uint8Array, until: number): Promise<number> {
    if (this.download?.offset !== offset || offset === this.download.end) {
      const continues = this.download?.offset === offset;
      this.close();
      this.readAheadBytes = continues ? Math.min(2 * this.readAheadBytes, READ_AHEAD_BYTES.max) : READ_AHEAD_BYTES.min;
      const end = Math.max(offset + into.length, until > offset ? until : offset + this.readAheadBytes);
      this.download = await this.request(offset, Math.min(end, this.size));
    }
    const count = await this.download.read(into);
    if (count > 0) return count;
    this.close();
    throw broken({ ...this.name, method: 'GET' }, 'the connection broke');
  }

  private async request(start: number, end: number): Promise<Download> {
    const headers = { range: `bytes=${start}-${end - 1}`, 'if-match': `"${this.etag}"` };
    const request: S3Request = { ...this.name, method: 'GET', headers };
    const response = await this.requests.send(request).catch((error: unknown) => {
      throw error instanceof S3Error && (error.kind === 'not-found' || [412, 416].includes(error.status))
        ? this.changed()
        : error;
    });
    // A server or a proxy may ignore either header.
    const { etag = '', 'content-range': range, 'content-length': length } = response.headers;
    const sent = range ?? `bytes 0-${Number(length) - 1}/${length}`;
    if (bare(etag) === this.etag && sent === `bytes ${start}-${end - 1}/${this.size}`) {
      return new Download(response, start, end);
    }
    response.destroy();
    if (etag === '' && response.statusCode === 200) throw broken(request, 'the answer is not the object');
    if (bare(etag) !== this.etag) throw this.changed();
    throw new S3Error('failed-precondition', `cannot read ${this.url}: the server sent another range than requested`);
  }

  private changed(): S3Error {
    return new S3Error('invalid-argument', `${this.url} changed or vanished while it was read; start again`);
  }

  private get url(): string {
    return `s3://${this.name.bucket}/${this.name.key}`;
  }
}
