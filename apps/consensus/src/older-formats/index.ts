// Code for the files of earlier releases. The commands that old logs replay stay in `state/`.
export { convertFolder, openConvertedCopy, revertFolder, LMDB_FOLDER, LMDB_FORMAT } from './lmdb-folder';
export { FIRST_FORMAT_MAGIC, FirstFormatFile } from './first-format';
