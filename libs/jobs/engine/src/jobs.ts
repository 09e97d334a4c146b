// The module `synod/jobs` of the package.
export { defineJob } from './api/define-job';
export type * from './api/job';
export { type LocalInput, type LocalResult, runLocal } from './local/run-local';
