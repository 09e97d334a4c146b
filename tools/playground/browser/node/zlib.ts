// Stands in for `node:zlib`.
export { crc32InJavaScript as crc32 } from '../../../../libs/runtime/src/crc32-table';
