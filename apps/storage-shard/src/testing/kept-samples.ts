import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

const TESTDATA = path.join(__dirname, '../../testdata');

/** Description of the data folders that an earlier commit wrote. See testdata/README.md. */
export interface KeptSample {
  readonly name: string;
  readonly format: number;
  readonly shards: number;
  /** Number and hash of all rows in each node's store, as the engine of that commit read them. */
  readonly stores: readonly { readonly nodeId: string; readonly count: number; readonly sha256: string }[];
  /** Keys of two transactions that were in doubt when the nodes were killed. Their value is the name of the field. */
  readonly inDoubt: { readonly committed: readonly string[]; readonly undecided: readonly string[] };
  /** All other keys, each with the size and hash of its value, its version and its deadline. */
  readonly rows: readonly string[];
  /** Snapshot from before the last writes. */
  readonly earlier: { readonly readTs: string; readonly rows: readonly string[] };
  /** Acknowledged contents of the namespace `shop`: its keys, the collection `items` and the queue `orders`. `rows` has their stored form. */
  readonly shop?: {
    readonly keys: Readonly<Record<string, string>>;
    readonly records: readonly object[];
    readonly messages: readonly unknown[];
    /** Records of the collection `posts`, which has the kinds of indexes of store version 7. */
    readonly posts?: readonly { readonly id: number; readonly pinned: number | null }[];
  };
  /** Quota of each namespace, in bytes. The namespace `attic` is full. The threshold of slow queries is 250 ms. */
  readonly quotas?: Readonly<Record<string, number>>;
}

export function keptSamples(): KeptSample[] {
  return readdirSync(TESTDATA)
    .filter((name) => name.endsWith('.json'))
    .map((name) => JSON.parse(readFileSync(path.join(TESTDATA, name), 'utf8')) as KeptSample);
}

export function unpack(name: string, folder: string): void {
  execFileSync('tar', ['-xzf', path.join(TESTDATA, `${name}.tar.gz`), '-C', folder]);
}

export function sha256(data: string | Buffer): string {
  return createHash('sha256').update(data).digest('hex');
}
