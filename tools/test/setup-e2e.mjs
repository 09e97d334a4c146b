// Runs before end-to-end tests: bundles the programs that they start, unless the bundles are up to date.
import { ensureBuilt } from '../build/ensure.mjs';

export default () => {
  ensureBuilt(['apps', 'tools/playground']);
  // Node parses these certificates at every start of a process. Only npm needs them, to reach its registry.
  const { NODE_EXTRA_CA_CERTS } = process.env;
  if (NODE_EXTRA_CA_CERTS !== undefined) process.env.NPM_EXTRA_CA_CERTS = NODE_EXTRA_CA_CERTS;
  delete process.env.NODE_EXTRA_CA_CERTS;
};
