export { FaultyFolder } from './faulty-folder';
export { MemoryDisk } from './memory-disk';
export { MemoryFolder } from './memory-folder';
// The formats, for building an old or large folder without a cluster.
export { fullPrefix, ticksOf } from '../catalog/names';
export { changePage, fileOf, segmentsIn, writeSegment } from '../catalog/segment';
export { withPrefix } from '../files';
