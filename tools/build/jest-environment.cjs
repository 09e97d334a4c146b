'use strict';
// Jest's Node environment, with changes for speed. A worker compiles each module once, instead of once for each test file; each file
// still runs its modules anew, in a context of its own. And every AsyncLocalStorage of a file ends with that file.
const { AsyncLocalStorage } = require('node:async_hooks');
const { setFlagsFromString } = require('node:v8');
const vm = require('node:vm');
const { TestEnvironment } = require('jest-environment-node');

// Each test file optimizes its code anew, and most end before that pays. So the optimizer waits fifteen times as long as usual.
// Later versions of Node lack the flag.
if (process.versions.node.startsWith('20.')) setFlagsFromString('--interrupt-budget=1000000');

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

const { run } = AsyncLocalStorage.prototype;
/** Storages that the current test file has used. Jest makes one for each file, and Node 20 visits all enabled ones for every promise. */
const storages = new Set();

AsyncLocalStorage.prototype.run = function (...args) {
  storages.add(this);
  return run.apply(this, args);
};

module.exports = class extends TestEnvironment {
  async teardown() {
    for (const storage of storages) storage.disable();
    storages.clear();
    await super.teardown();
  }
};
