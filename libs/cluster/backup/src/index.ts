export { checkEmpty, saveBackup, saveRows } from './save';
export { verifyBackup } from './verify';
export { restoreBackup, type Restored } from './restore';
export { type Manifest, totalsOf } from './manifest';
export type { OnProgress, Progress } from './progress';
