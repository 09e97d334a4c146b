// Code for the files of earlier releases. The commands that old logs replay stay in `state/`.
export { convertFolder, openConvertedCopy } from './convert-store';
export { revertFolder } from './revert-folder';
