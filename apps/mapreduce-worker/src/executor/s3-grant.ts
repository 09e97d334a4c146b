// An executor runs user code, so it has no keys for S3 in its environment or on its command line. They come with an order that needs them.
import type { Order, SplitOrder } from '@synod/engine';
import {
  AllFiles,
  areSameKeys,
  isS3,
  type S3Access,
  type S3AccessSource,
  S3Error,
  S3Files,
  type S3Keys,
} from '@synod/files';

export interface S3Grant {
  /** Keys for this attempt, or the reason why the worker has none. Absent if the attempt does not use S3. */
  readonly s3?: S3Access | Pick<S3Error, 'kind' | 'message'> | undefined;
}

/** Message with new keys for the running attempt, or with the answer to a `KeysRefused`. */
export interface Renewal extends S3Grant {
  readonly kind: 'keys';
}

/** Message by which an executor asks its worker for new keys. */
export interface KeysRefused {
  readonly kind: 'keys-refused';
}

export function usesS3(order: Order): boolean {
  return (order.kind === 'map' && readsS3(order.split)) || (order.output.kind === 'file' && isS3(order.output.path));
}

/** Returns the worker's present keys for an attempt. Never rejects. */
export async function grantOf(access: S3AccessSource | undefined, refused?: S3Keys): Promise<S3Grant> {
  try {
    return { s3: await access?.(refused) };
  } catch (error) {
    const { message } = error as Error;
    return { s3: { kind: error instanceof S3Error ? error.kind : 'failed-precondition', message } };
  }
}

function readsS3(split: SplitOrder): boolean {
  // If an input mixes buckets and local files, the folder is empty and each name is a whole path.
  return split.kind === 'files' && split.ranges.some(({ document }) => isS3(Buffer.concat([split.folder, document])));
}

/** Keys that an executor has from its worker. */
export class GrantedKeys {
  readonly files = new AllFiles(new S3Files((refused) => this.access(refused)));
  private grant: S3Grant['s3'];
  private answer: PromiseWithResolvers<S3Grant['s3']> | undefined;

  constructor(private readonly send: (message: KeysRefused) => void) {}

  /** Takes the grant of an order or a renewal. If a renewal has no keys, the old ones stay. */
  receive(grant: S3Grant['s3'], isRenewal: boolean): void {
    if (!isRenewal || hasKeys(grant)) this.grant = grant;
    this.answer?.resolve(grant);
    this.answer = undefined;
  }

  private async access(refused?: S3Keys): Promise<S3Access> {
    let { grant } = this;
    if (refused !== undefined && hasKeys(grant) && areSameKeys(grant, refused)) {
      if (this.answer === undefined) this.send({ kind: 'keys-refused' });
      grant = await (this.answer ??= Promise.withResolvers()).promise;
    }
    if (hasKeys(grant)) return grant;
    const { kind, message } = grant ?? { kind: 'failed-precondition', message: 'it has no keys' };
    throw new S3Error(kind, `this worker cannot use S3: ${message}`);
  }
}

function hasKeys(grant: S3Grant['s3']): grant is S3Access {
  return grant !== undefined && !('kind' in grant);
}
