import { SynodError } from '@synod/runtime';
import { S3Error } from './s3/s3-error';

const TRANSIENT_KINDS = ['unavailable', 'outcome-unknown', 'overloaded', 'conflict', 'no-space'];
const DISK_FAULT_CODES = ['EIO', 'ESTALE'];
const TRANSIENT_CODES = ['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE', ...DISK_FAULT_CODES];

/** Reports whether `error` is transient, so that retrying an idempotent action may succeed. */
export function isTransient(error: unknown): error is Error {
  if (error instanceof SynodError) return TRANSIENT_KINDS.includes(error.kind);
  return isSystemError(error) && TRANSIENT_CODES.includes(error.code ?? '');
}

/** Reports whether a disk, a network file system or an S3 server has failed. */
export function isDiskFault(error: unknown): boolean {
  if (error instanceof S3Error) return error.kind === 'unavailable';
  return isSystemError(error) && DISK_FAULT_CODES.includes(error.code ?? '');
}

export function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  return typeof error === 'object' && error !== null && 'syscall' in error;
}
