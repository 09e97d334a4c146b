/** Shards of a test's cluster of several processes. With the default, one shard, no transaction would need two-phase commit. */
export const TEST_SHARDS = 16;

/**
 * Returns the variables that give `TEST_SHARDS` to the cluster of a command line, unless `--single` or `--shards` is among its arguments.
 * A test of the default sets `SYNOD_SHARDS` to the empty text.
 */
export function shardVariables(args: readonly string[]): Record<string, string> {
  return args.some((each) => /(^| )--(single|shards)\b/.test(each)) ? {} : { SYNOD_SHARDS: String(TEST_SHARDS) };
}
