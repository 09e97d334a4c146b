import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { loadDuckDb } from './duckdb';
import { folderForEachTest } from './testing/query-bench';

const folder = folderForEachTest();

it.each([
  ["exports.version = () => 'v1.4.10'", 'not tested with DuckDB 1.4.10'],
  ["exports.version = () => 'v2.1.0'", 'not tested with DuckDB 2.1.0'],
  ["throw new Error('no binary')", 'does not load (no binary)'],
])('with a package that does %s, the error says what to install', (code, message) => {
  const own = path.join(folder(), 'node_modules/@duckdb/node-api');
  mkdirSync(own, { recursive: true });
  writeFileSync(path.join(own, 'index.js'), code);
  expect(() => loadDuckDb(path.join(folder(), 'main.js'))).toThrow(`${message}; run "npm install @duckdb/node-api@`);
});
