import { closeSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { SynodError } from '@synod/runtime';
import type { Sink } from '../file-system';
import { inParallel } from '../in-parallel';
import type { ObjectName } from '../places';
import { escapeKey, type S3Requests } from './requests';
import { S3Error } from './s3-error';
import { escapeXml, textOf } from './xml';

/** Size of an uploaded part. S3 demands at least 5 MiB for all parts but the last. */
const PART_BYTES = 8 * 2 ** 20;
/** Size of a copied part. S3 copies at most 5 GiB in one request. */
export const COPY_PART_BYTES = 2 ** 30;
/** Maximum number of parts of one object in S3. */
const PARTS_MAX = 10_000;
const PARTS_AT_ONCE = 3;

/**
 * New object. The bytes wait in a local file until `finish`, so a writer never waits for the network, and a failed part can be sent again.
 * S3 shows an object only when its upload is complete.
 */
export class ObjectSink implements Sink {
  private readonly file: number;
  private size = 0;

  constructor(
    private readonly requests: S3Requests,
    private readonly name: ObjectName,
    private readonly spool: string,
  ) {
    this.file = openSync(spool, 'w+', 0o600);
  }

  write(bytes: Uint8Array): void {
    writeFileSync(this.file, bytes);
    this.size += bytes.length;
  }

  async finish(): Promise<void> {
    const { requests, name, size } = this;
    if (size <= PART_BYTES) {
      await requests.call({ ...name, method: 'PUT', body: this.spooled(0, size) });
      return;
    }
    await inParts(requests, name, { size, partBytes: PART_BYTES }, async (query, start, end) => {
      const { headers } = await requests.call({ ...name, method: 'PUT', query, body: this.spooled(start, end) });
      return headers.etag;
    });
  }

  close(): void {
    closeSync(this.file);
    rmSync(this.spool, { force: true });
  }

  private spooled(start: number, end: number): Buffer {
    const bytes = Buffer.allocUnsafe(end - start);
    if (readSync(this.file, bytes, 0, bytes.length, start) < bytes.length)
      throw new SynodError('corrupt', `${this.spool} was cut short`);
    return bytes;
  }
}

/** Copies an object inside the server. */
export async function copyObject(
  requests: S3Requests,
  from: ObjectName,
  to: ObjectName,
  sizes: { readonly size: number; readonly partBytes: number },
): Promise<void> {
  const source = { 'x-amz-copy-source': `/${from.bucket}/${escapeKey(from.key)}` };
  const copy = { ...to, method: 'PUT', slow: true } as const;
  if (sizes.size <= sizes.partBytes) {
    await requests.call({ ...copy, headers: source, answer: 'CopyObjectResult' });
    return;
  }
  await inParts(requests, to, sizes, async (query, start, end) => {
    const headers = { ...source, 'x-amz-copy-source-range': `bytes=${start}-${end - 1}` };
    return textOf((await requests.call({ ...copy, query, headers, answer: 'CopyPartResult' })).text, 'ETag');
  });
}

/**
 * Creates an object by a multipart upload. Aborts the upload after a failure, because its parts would cost money unseen.
 * @param sendPart sends one part, and returns its entity tag
 */
async function inParts(
  requests: S3Requests,
  name: ObjectName,
  { size, partBytes }: { readonly size: number; readonly partBytes: number },
  sendPart: (query: Record<string, string>, start: number, end: number) => Promise<string | undefined>,
): Promise<void> {
  const begun = await requests.call({
    ...name,
    method: 'POST',
    query: { uploads: '' },
    answer: 'InitiateMultipartUploadResult',
  });
  const upload = { uploadId: textOf(begun.text, 'UploadId') ?? '' };
  const step = Math.max(partBytes, Math.ceil(size / PARTS_MAX));
  const numbers = Array.from({ length: Math.ceil(size / step) }, (_, index) => index + 1);
  try {
    const parts = await inParallel(numbers, PARTS_AT_ONCE, async (number) => {
      const etag = await sendPart(
        { ...upload, partNumber: String(number) },
        (number - 1) * step,
        Math.min(size, number * step),
      );
      return `<Part><PartNumber>${number}</PartNumber><ETag>${escapeXml(etag ?? '')}</ETag></Part>`;
    });
    const body = Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`);
    await requests.call({
      ...name,
      method: 'POST',
      query: upload,
      body,
      answer: 'CompleteMultipartUploadResult',
      slow: true,
    });
  } catch (error) {
    // One try is enough: the failure may well be that the server is gone.
    await requests.send({ ...name, method: 'DELETE', query: upload }).then(
      (response) => response.resume(),
      () => undefined,
    );
    // The server has lost the upload, or has completed it and its answer was lost. A new upload settles both.
    if (error instanceof S3Error && ['NoSuchUpload', 'InvalidPart'].includes(error.s3Code))
      throw new S3Error('unavailable', error.message);
    throw error;
  }
}
