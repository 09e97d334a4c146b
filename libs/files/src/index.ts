// The port.
export type { Entry, FileInfo, FileState, FileSystem, HeldPath, Path, Sink, Source } from './file-system';
// Local files.
export { localFiles } from './local-files';
export { growingFileStamp } from './file-stamp';
export { isDiskFault, isSystemError, isTransient } from './transient';
// The folders of one job.
export type { AllowedFolders } from './confinement/allowed-folders';
export { confinedFiles } from './confinement/confined-files';
export { Confinement } from './confinement/confinement';
// Object storage.
export { type S3Access, s3AccessOf, type S3AccessSource, withoutKeys } from './s3/access';
export { LASTING } from './s3/requests';
export { areSameKeys, type S3Keys } from './s3/role-keys';
export { S3Error } from './s3/s3-error';
export { S3Files } from './s3/s3-files';
// Both together.
export { AllFiles, filesOf, readWhole } from './all-files';
export { isS3, resolvePlace } from './places';
export { inParallel } from './in-parallel';
// Patterns of file names.
export {
  escapeGlob,
  everythingBelow,
  isHiddenName,
  parseGlob,
  plainNameCount,
  unescapeGlob,
  type Glob,
  type GlobSegment,
} from './glob';
