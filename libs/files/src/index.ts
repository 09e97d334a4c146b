// The port.
export type { Entry, FileInfo, FileState, FileSystem, Path, Sink, Source } from './file-system';
// Local files.
export { localFiles } from './local-files';
export { growingFileStamp } from './file-stamp';
export { isDiskFault, isSystemError, isTransient } from './transient';
// Object storage.
export { readS3Access, type S3Access, withoutKeys } from './s3/access';
export { LASTING } from './s3/requests';
export { S3Error } from './s3/s3-error';
export { S3Files } from './s3/s3-files';
// Both together.
export { AllFiles, filesOf, readWhole } from './all-files';
export { isS3, resolvePlace } from './places';
export { inParallel } from './in-parallel';
