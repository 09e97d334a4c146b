'use strict';
// Jest's Node environment, with a change for speed. A worker compiles each module once, instead of once for each test file; each file
// still runs its modules anew, in a context of its own.
const vm = require('node:vm');
const { TestEnvironment } = require('jest-environment-node');

const { compileFunction } = vm;
/** Compiled modules with their sources, by file name. */
const compiled = new Map();

// Jest has no setting for this, so replace the function that Jest calls.
vm.compileFunction = (code, parameters, options) => {
  if (options?.parsingContext === undefined) return compileFunction(code, parameters, options);
  const { filename, parsingContext } = options;
  const source = `(function (${parameters.join()}) {\n${code.replace(/^#!.*/, '')}\n})`;
  if (compiled.get(filename)?.source !== source) {
    compiled.set(filename, { source, script: new vm.Script(source, { filename, lineOffset: -1 }) });
  }
  return compiled.get(filename).script.runInContext(parsingContext);
};

module.exports = TestEnvironment;
