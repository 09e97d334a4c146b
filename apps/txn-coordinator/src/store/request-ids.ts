// A call with a request id stores its answer in the transaction that makes its writes. Invariant `one-effect-per-request-id`: that
// transaction has read the row as missing, so of all copies of a request, at any coordinators, at most one commits.
//
//   \0synod/n/.requests/{HASH}/0     format (1 byte), number of rows (1), hash of the request (32), first part of the answer
//   \0synod/n/.requests/{HASH}/1…    further parts of the answer
//
// HASH stands for the namespace, the user and the id. No namespace can be named `.requests`, so no list or watch of an application shows
// these rows, and backups hold them.
import { createHash, type Hash } from 'node:crypto';
import { NAMESPACE_MARKS, VALUE_BYTES_MAX } from '@synod/messages';
import { FORMATS, SynodError, tooLarge } from '@synod/runtime';
import type { StoreTransaction } from '@synod/sdk';
import { ANSWER_BYTES_MAX, invalid, type StoreCall } from './plan';
import type { CallRights } from './rights';

/** Time for which an answer is kept. */
export const REQUEST_TTL_MS = 3_600_000;
export const ID_BYTES_MAX = 200;
const PREFIX = `${NAMESPACE_MARKS.keys.first}.requests/`;
const HEADER_BYTES = 34;
/** Time by which further parts outlive the first row, so that a reader of the first finds them. */
const PART_SLACK_MS = 60_000;

/** Method of a request, with the codec of its answers. */
export interface Method<Response> {
  readonly path: string;
  responseSerialize(response: Response): Buffer;
  responseDeserialize(bytes: Buffer): unknown;
}

/** Commits the work of one request, at most once if the request has an id. */
export class Once<Response> {
  /** Beginning of the keys of the rows; undefined without an id. */
  private readonly prefix: string | undefined;
  private readonly fingerprint: Buffer | undefined;

  constructor(
    private readonly method: Method<Response>,
    request: { readonly requestId?: string },
    private readonly rights: CallRights,
  ) {
    const { requestId: id = '' } = request;
    if (id === '') return;
    if (Buffer.byteLength(id) > ID_BYTES_MAX)
      throw invalid(`request_id has ${Buffer.byteLength(id)} bytes: at most ${ID_BYTES_MAX}`);
    const owner = JSON.stringify([rights.namespace.name, rights.user ?? null, id]);
    this.prefix = `${PREFIX}{${createHash('sha256').update(owner).digest('base64url')}}/`;
    this.fingerprint = addTo(createHash('sha256').update(method.path), request).digest();
  }

  get hasId(): boolean {
    return this.prefix !== undefined;
  }

  /** Returns the answer to a copy of the request that has committed. */
  async earlierAnswer({ transaction }: StoreCall): Promise<Response | undefined> {
    return this.hasId ? transaction((tx) => this.read(tx)) : undefined;
  }

  /** Returns the earlier answer, or runs `work` and stores its answer. If `work` returns undefined, the id stays unused. */
  commit<Answer extends Response | undefined>(
    { transaction }: StoreCall,
    work: (tx: StoreTransaction) => Answer | Promise<Answer>,
  ): Promise<Response | Answer> {
    return transaction(async (tx) => {
      const earlier = await this.read(tx);
      if (earlier !== undefined) return earlier;
      const answer = await work(tx);
      // The request was checked by the names in it. This check holds even if a name stands for other keys than expected.
      const footprint = tx.buffered.footprint();
      const own = this.keyOf(0);
      this.rights.checkFootprint({ ...footprint, reads: footprint.reads.filter(({ key }) => !key.equals(own)) });
      if (answer !== undefined) this.write(tx, encodeAnswer(this.method, answer));
      return answer;
    });
  }

  private async read({ buffered }: StoreTransaction): Promise<Response | undefined> {
    if (this.fingerprint === undefined) return undefined;
    const first = await buffered.get(this.keyOf(0));
    if (first === undefined) return undefined;
    const [format, count = 0] = first;
    if (format !== FORMATS.requestRows) throw unreadable();
    if (!this.fingerprint.equals(first.subarray(2, HEADER_BYTES)))
      throw new SynodError('invalid-argument', 'request_id was used for another request; nothing was written', {
        reason: 'request-id-reused',
      });
    const others = await buffered.getMany(Array.from({ length: count - 1 }, (_, index) => this.keyOf(index + 1)));
    if (!others.every((part) => part !== undefined)) throw unreadable();
    return this.method.responseDeserialize(Buffer.concat([first.subarray(HEADER_BYTES), ...others])) as Response;
  }

  private write({ buffered }: StoreTransaction, answer: Buffer): void {
    if (this.fingerprint === undefined) return;
    const count = Math.ceil((HEADER_BYTES + answer.length) / VALUE_BYTES_MAX);
    const all = Buffer.concat([Buffer.of(FORMATS.requestRows, count), this.fingerprint, answer]);
    for (let index = 0; index < count; index++) {
      const part = all.subarray(index * VALUE_BYTES_MAX, (index + 1) * VALUE_BYTES_MAX);
      buffered.put(this.keyOf(index), part, { ttlMs: REQUEST_TTL_MS + (index === 0 ? 0 : PART_SLACK_MS) });
    }
  }

  private keyOf(index: number): Buffer {
    return Buffer.from(`${this.prefix ?? PREFIX}${index}`);
  }
}

/** @throws {SynodError} `invalid-argument` if a client would refuse the answer */
export function encodeAnswer<Response>(method: Method<Response>, answer: Response): Buffer {
  const bytes = method.responseSerialize(answer);
  if (bytes.length > ANSWER_BYTES_MAX) throw answerTooLarge();
  return bytes;
}

export function answerTooLarge(): SynodError {
  return tooLarge(`the answer would have over ${ANSWER_BYTES_MAX} bytes; nothing was written, so ask for less`);
}

/** Hashes a decoded message. Fields at their default are left out, so a release that adds a field gets the same hash. */
function addTo(hash: Hash, value: unknown): Hash {
  if (typeof value !== 'object' || Buffer.isBuffer(value)) {
    const bytes = Buffer.isBuffer(value) ? value : Buffer.from(`${value as string | number | boolean}`);
    return hash.update(`${bytes.length}:`).update(bytes);
  }
  const fields = Object.entries(value as Record<string, unknown>).sort(([a], [b]) => (a < b ? -1 : 1));
  hash.update('{');
  for (const [name, field] of fields) {
    const isDefault = !Array.isArray(value) && (!field || (Array.isArray(field) && field.length === 0));
    if (!isDefault) addTo(hash.update(`${name}=`), field);
  }
  return hash.update('}');
}

function unreadable(): SynodError {
  return new SynodError(
    'outcome-unknown',
    'a request with this request_id has committed, but this coordinator cannot read its answer; ask one of the newest release',
  );
}
