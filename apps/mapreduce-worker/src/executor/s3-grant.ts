// An executor runs user code, so it has no keys for S3 in its environment or on its command line. They come with an order that needs them.
import type { Order, SplitOrder } from '@synod/engine';
import { AllFiles, isS3, type S3Access, type S3AccessSource, S3Error, S3Files } from '@synod/files';

export interface S3Grant {
  /** Keys for this attempt, or the reason why the worker has none. Absent if the attempt does not use S3. */
  readonly s3?: S3Access | Pick<S3Error, 'kind' | 'message'> | undefined;
}

/** Message with new keys for the running attempt. */
export interface Renewal extends S3Grant {
  readonly kind: 'keys';
}

export function usesS3(order: Order): boolean {
  return (order.kind === 'map' && readsS3(order.split)) || (order.output.kind === 'file' && isS3(order.output.path));
}

/** Returns the worker's present keys for an attempt. Never rejects. */
export async function grantOf(access: S3AccessSource | undefined): Promise<S3Grant> {
  try {
    return { s3: await access?.() };
  } catch (error) {
    const { message } = error as Error;
    return { s3: { kind: error instanceof S3Error ? error.kind : 'failed-precondition', message } };
  }
}

function readsS3(split: SplitOrder): boolean {
  // If an input mixes buckets and local files, the folder is empty and each name is a whole path.
  return split.kind === 'files' && split.ranges.some(({ document }) => isS3(Buffer.concat([split.folder, document])));
}

/** Returns the files of an executor. @param granted returns the grant of the running attempt */
export function grantedFiles(granted: () => S3Grant['s3']): AllFiles {
  const access = (): S3Access => {
    const grant = granted() ?? { kind: 'failed-precondition', message: 'it has no keys' };
    if ('kind' in grant) throw new S3Error(grant.kind, `this worker cannot use S3: ${grant.message}`);
    return grant;
  };
  return new AllFiles(new S3Files(access));
}
