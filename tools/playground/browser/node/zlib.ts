// Stands in for `node:zlib`.
export { crc32InJavaScript as crc32 } from '../../../../libs/runtime/src/bytes/crc32-table';
