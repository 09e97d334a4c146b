// An executor runs user code, so it has no keys for S3 in its environment or on its command line. They come with an order that needs them.
import type { Order, SplitOrder } from '@synod/engine';
import { AllFiles, isS3, type S3Access, S3Error, S3Files } from '@synod/files';

export interface S3Grant {
  /** Keys for this attempt, or the reason why the worker has none. Absent if the attempt does not use S3. */
  readonly s3?: S3Access | string | undefined;
}

/** Message with new keys for the running attempt. */
export interface Renewal extends S3Grant {
  readonly kind: 'keys';
}

/** Returns the keys that an attempt needs. @param access returns the worker's current keys */
export function grantFor(order: Order, access: (() => S3Access) | undefined): S3Grant {
  const reads = order.kind === 'map' && readsS3(order.split);
  if (!reads && !(order.output.kind === 'file' && isS3(order.output.path))) return {};
  try {
    return { s3: access?.() };
  } catch (error) {
    return { s3: (error as Error).message };
  }
}

function readsS3(split: SplitOrder): boolean {
  // If an input mixes buckets and local files, the folder is empty and each name is a whole path.
  return split.kind === 'files' && split.ranges.some(({ document }) => isS3(Buffer.concat([split.folder, document])));
}

/** Returns the files of an executor. @param granted returns the grant of the running attempt */
export function grantedFiles(granted: () => S3Grant['s3']): AllFiles {
  const access = (): S3Access => {
    const grant = granted() ?? 'it has no keys';
    if (typeof grant === 'string') throw new S3Error('failed-precondition', `this worker cannot use S3: ${grant}`);
    return grant;
  };
  return new AllFiles(new S3Files(access));
}
