import type { Entry, FileInfo, FileSystem, Path, Sink, Source } from '../file-system';
import { inParallel } from '../in-parallel';
import { type ObjectName, objectOf } from '../places';
import type { S3AccessSource } from './access';
import { ObjectSource, objectStamp, stampedEtag } from './object-source';
import { BRIEF, type Patience, S3Requests } from './requests';
import { S3Error } from './s3-error';
import { COPY_PART_BYTES, copyObject, ObjectSink } from './uploads';
import { elements, textOf } from './xml';

const FOLDER: FileInfo = { kind: 'folder', size: 0, modifiedMs: 0, stamp: '' };
/** Maximum number of entries of one listing, which is kept in memory. */
const ENTRIES_MAX = 2_000_000;
const DELETES_AT_ONCE = 8;

/** Objects of an S3 server, named by `s3://bucket/key`. A folder exists while a key begins with its name and a slash. */
export class S3Files implements FileSystem {
  private readonly requests: S3Requests;

  constructor(access: S3AccessSource, patience: Patience = BRIEF) {
    this.requests = new S3Requests(access, patience);
  }

  async stat(path: Path): Promise<FileInfo | undefined> {
    const { bucket, key } = objectOf(path);
    const name = { bucket, key };
    if (key === '' || key.endsWith('/')) return this.folderAt(name);
    const file = await this.head(name).catch(returnDenial);
    if (file instanceof S3Error) {
      // Keys for `orders/*` may not ask for the object `orders`, and S3 also denies them an object that does not exist.
      const folder = await this.folderAt(name).catch(returnDenial);
      if (folder === FOLDER || (folder === undefined && !(await this.isListed(name)))) return folder;
      throw file;
    }
    // Some tools and servers show a folder as an empty object.
    return file !== undefined && file.size > 0 ? file : ((await this.folderAt(name)) ?? file);
  }

  async list(folder: Path, signal?: AbortSignal, prefix = ''): Promise<Entry[]> {
    const entries: Entry[] = [];
    for await (const page of this.pages(objectOf(folder), prefix, { delimiter: '/' }, signal)) {
      if (entries.push(...page) > ENTRIES_MAX)
        throw new S3Error('failed-precondition', `${folder.toString()} has more than ${ENTRIES_MAX} entries`);
    }
    // Consoles mark a folder with an empty object whose key ends in a slash.
    return entries.filter(({ name, kind }) => kind === 'folder' || name.length > 0);
  }

  listBelow(folder: Path, prefix: string, signal?: AbortSignal): AsyncIterable<Entry[]> {
    return this.pages(objectOf(folder), prefix, {}, signal);
  }

  /** Yields pages of a folder's direct entries, in the order of their names. Some servers ignore `after`, and begin with the first name. */
  listAfter(folder: Path, prefix: string, after?: string): AsyncIterable<Entry[]> {
    const name = objectOf(folder);
    return this.pages(name, prefix, { delimiter: '/', ...(after && { 'start-after': asPrefix(name.key) + after }) });
  }

  async growingStamp(_path: Path, { stamp }: FileInfo): Promise<string> {
    return stamp;
  }

  async open(path: Path, stamp?: string): Promise<Source> {
    const name = objectOf(path);
    const version = stamp || (await this.head(name))?.stamp;
    if (version === undefined) throw new S3Error('not-found', `there is no object ${path.toString()}`);
    return new ObjectSource(this.requests, name, version);
  }

  create(path: Path, spool: string): Sink {
    return new ObjectSink(this.requests, objectOf(path), spool);
  }

  /** Reads an object that fits in memory, with one request. Returns undefined if there is none. */
  get(path: Path): Promise<Buffer | undefined> {
    return this.requests.download(objectOf(path)).catch((error: unknown) => {
      if (error instanceof S3Error && error.s3Code === 'NoSuchBucket') throw error;
      return ignoreAbsence(error);
    });
  }

  /** Writes an object with one request. */
  async put(path: Path, body: Buffer): Promise<void> {
    await this.requests.call({ ...objectOf(path), method: 'PUT', body });
  }

  /** Writes a small object unless it exists. A server without conditional writes replaces the object. */
  putIfAbsent(path: Path, body: Buffer): Promise<void> {
    return this.putIfUnchanged(path, body, undefined);
  }

  /**
   * Writes a small object unless it has changed. A server without conditional writes replaces the object in any case.
   * @param stamp version that the object must have; undefined if it must not exist
   */
  async putIfUnchanged(path: Path, body: Buffer, stamp: string | undefined): Promise<void> {
    const put = { ...objectOf(path), method: 'PUT', body } as const;
    const headers = stamp === undefined ? { 'if-none-match': '*' } : { 'if-match': `"${stampedEtag(stamp)}"` };
    try {
      await this.requests.call({ ...put, headers });
    } catch (error) {
      if (!(error instanceof S3Error)) throw error;
      if (error.status === 501 || error.s3Code === 'NotImplemented') await this.requests.call(put);
      else if (error.status !== 412) throw error;
    }
  }

  /** Copies an object of a known size inside the server. */
  copy(from: Path, to: Path, size: number, partBytes: number = COPY_PART_BYTES): Promise<void> {
    return copyObject(this.requests, objectOf(from), objectOf(to), { size, partBytes });
  }

  /** Removes objects. An object that is missing counts as removed. */
  async remove(paths: readonly Path[]): Promise<void> {
    await inParallel(paths, DELETES_AT_ONCE, (path) => this.delete(objectOf(path)));
  }

  /** Aborts the unfinished multipart uploads below a folder. */
  async abortUploads(folder: Path): Promise<void> {
    const { bucket, key } = objectOf(folder);
    const query = { uploads: '', prefix: asPrefix(key) };
    const { text } = await this.requests.call({ bucket, key: '', method: 'GET', query });
    const uploads = elements(text, 'Upload')
      .map((upload) => ({ key: textOf(upload, 'Key') ?? '', uploadId: textOf(upload, 'UploadId') ?? '' }))
      .filter((upload) => upload.key.startsWith(query.prefix) && upload.uploadId !== '');
    await inParallel(uploads, DELETES_AT_ONCE, ({ key, uploadId }) => this.delete({ bucket, key }, { uploadId }));
    if (uploads.length > 0 && textOf(text, 'IsTruncated') === 'true') await this.abortUploads(folder);
  }

  private async delete(name: ObjectName, query: Record<string, string> = {}): Promise<void> {
    await this.requests.call({ ...name, method: 'DELETE', query }).catch(ignoreAbsence);
  }

  private async head(name: ObjectName): Promise<FileInfo | undefined> {
    const { headers } = (await this.requests.call({ ...name, method: 'HEAD' }).catch(ignoreAbsence)) ?? {};
    return headers && fileInfo(headers['content-length'], headers.etag, headers['last-modified']);
  }

  private async folderAt(name: ObjectName): Promise<FileInfo | undefined> {
    for await (const page of this.pages(name, '', { 'max-keys': '2' })) {
      if (name.key === '' || page.some((entry) => entry.name.length > 0)) return FOLDER;
    }
    return undefined;
  }

  /** Reports whether a listing shows an object. Its key comes first among all keys that begin with it. */
  private async isListed({ bucket, key }: ObjectName): Promise<boolean> {
    for await (const [first] of this.pages({ bucket, key: '' }, key, { 'max-keys': '1' })) {
      if (first !== undefined) return first.name.toString() === key;
    }
    return false;
  }

  /** Yields the pages of a listing, with names relative to the folder. A page may be empty although others follow. */
  private async *pages(
    { bucket, key: folder }: ObjectName,
    start: string,
    options: Record<string, string>,
    signal?: AbortSignal,
  ): AsyncGenerator<Entry[]> {
    const prefix = asPrefix(folder) + start;
    for (let token: string | undefined; ;) {
      // XML cannot hold every character of a key.
      const query = {
        'list-type': '2',
        'encoding-type': 'url',
        prefix,
        ...options,
        ...(token && { 'continuation-token': token }),
      };
      const { text } = await this.requests.call({
        bucket,
        key: '',
        method: 'GET',
        query,
        answer: 'ListBucketResult',
        signal,
      });
      yield entriesOf(text, asPrefix(folder));
      if (textOf(text, 'IsTruncated') !== 'true') return;
      const next = textOf(text, 'NextContinuationToken');
      if (!next || next === token)
        throw new S3Error(
          'failed-precondition',
          `cannot list s3://${bucket}/${prefix}: the server cut the listing, and does not continue it`,
        );
      token = next;
    }
  }
}

function entriesOf(page: string, prefix: string): Entry[] {
  const escaped = textOf(page, 'EncodingType') === 'url';
  const nameOf = (text = ''): string => {
    const key = escaped ? decodeURIComponent(text.replaceAll('+', ' ')) : text;
    if (!key.startsWith(prefix))
      throw new S3Error('failed-precondition', `the server listed ${JSON.stringify(key)} below ${prefix}`);
    return key.slice(prefix.length);
  };
  const files = elements(page, 'Contents').map((object): Entry => {
    const info = fileInfo(textOf(object, 'Size'), textOf(object, 'ETag'), textOf(object, 'LastModified'));
    return { name: Buffer.from(nameOf(textOf(object, 'Key'))), kind: 'file', info };
  });
  const folders = elements(page, 'CommonPrefixes').map((folder): Entry => ({
    name: Buffer.from(nameOf(textOf(folder, 'Prefix')).slice(0, -1)),
    kind: 'folder',
  }));
  return [...files, ...folders];
}

function fileInfo(length = '0', etag = '', modified = ''): FileInfo {
  const size = Number(length);
  return { kind: 'file', size, modifiedMs: Date.parse(modified) || 0, stamp: objectStamp(size, etag) };
}

function asPrefix(key: string): string {
  return key === '' || key.endsWith('/') ? key : `${key}/`;
}

function returnDenial(error: unknown): S3Error {
  if (error instanceof S3Error && error.status === 403 && ['', 'AccessDenied'].includes(error.s3Code)) return error;
  throw error;
}

function ignoreAbsence(error: unknown): undefined {
  if (!(error instanceof S3Error) || error.kind !== 'not-found') throw error;
}
