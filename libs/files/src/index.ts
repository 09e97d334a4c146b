// The port.
export type { Entry, FileInfo, FileState, FileSystem, Path, Sink, Source } from './file-system';
// Local files.
export { localFiles } from './local-files';
export { growingFileStamp } from './file-stamp';
export { syncFolder } from './sync-folder';
export { isDiskFault, isSystemError, isTransient } from './transient';
