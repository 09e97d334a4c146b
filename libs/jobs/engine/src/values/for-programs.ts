// The values of `synod/jobs` that a program's bundle contains as code. `tools/build/embed-values.mjs` turns this module into text.
export { compare } from './compare';
export { Decimal } from './decimal';
