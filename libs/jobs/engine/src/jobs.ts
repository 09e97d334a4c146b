// The module `synod/jobs` of the package, without the operators of conditions.
export { defineJob } from './api/define-job';
export { definePipeline } from './api/pipeline';
export { compare, Decimal } from './values/for-programs';
export type { DecimalInput, Rounding } from './values/decimal';
export type * from './api/pipeline';
export type * from './api/job';
export type * from './api/context';
export type * from './api/table';
export type { LocalInput } from './local/local-records';
export type { LocalPipelineOptions, LocalPipelineResult } from './local/run-pipeline';
export { type LocalOptions, type LocalResult, runLocal } from './local/run-local';
