import { stringifyJson } from '../values/exact-json';
import type { Results } from '../output/results';
import { badInput } from '../attempt/failure';

/** Adds a result of a built-in program. Fails the job if the output cannot hold the pair. In JSON, invalid UTF-8 in a value is replaced. */
export function addResult(results: Results, key: Buffer, value: Buffer | string | number | bigint): void {
  const bytes =
    results.format === 'jsonl' ? asJson(value) : typeof value === 'object' ? value : Buffer.from(String(value));
  const refusal = results.refusal(key, bytes);
  if (refusal !== undefined)
    throw badInput(`cannot write the key ${JSON.stringify(key.toString('utf8', 0, 80))}: ${refusal}`);
  results.add(key, bytes);
}

function asJson(value: Buffer | string | number | bigint): Buffer {
  return Buffer.from(stringifyJson(typeof value === 'object' ? value.toString() : value)!);
}
