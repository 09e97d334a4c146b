// Programs that tests run.
export {
  builtProgram,
  PYTHON,
  synod,
  where,
  whereInstalled,
  whereProcessesShow,
  wherePythonHas,
  WORKSPACE,
} from './programs';
export { finished, type Finished, type RunOptions } from './finished';
export { LoggedProcess, type Start } from './logged-process';
export { descendantsOf, isAlive, msUntilGone, processesNaming, seen, type Seen } from './process-table';
// Variants of a test that only a campaign runs.
export { IN_CAMPAIGN } from './campaign';
// Free ports for tests.
export { freePortBase, freePorts, type PortsFrom } from './free-ports';
// Functions that wait until a condition holds.
export { eventually, succeeds } from './eventually';
// A real S3 server.
export { S3Server } from './s3-server';
// Pages in a real browser.
export { BrowserTab, installedChromium } from './browser-tab';
// Seeded changes of valid samples, for parsers.
export { fuzz, type FuzzTarget, ofKind } from './fuzz/fuzz';
export { CSV_TOKENS, JSON_TOKENS } from './fuzz/tokens';
export { RawCall } from './raw-call';
export { shardVariables, TEST_SHARDS } from './test-shards';
