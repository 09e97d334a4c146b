// The module `synod/jobs` of the package. A job takes its operators from here, so that its bundle has no copy of the SDK.
export { compare, Decimal, defineJob, definePipeline, runLocal } from '@synod/engine';
export type * from '@synod/engine';
export * from './collections/operators';
