// @ts-check
// Runs before end-to-end tests: builds the programs that they start.
import { APPS, build } from '../build/workspace.mjs';
import setUpUnitTests from './setup.mjs';

export default function setUp() {
  setUpUnitTests();
  build([APPS, 'playground', 'simulator']);
  // A test that runs `npx synod up` must not build again while other tests start the programs.
  process.env['SYNOD_BUILT'] = 'yes';
  // Node parses these certificates at every start of a process. Only npm needs them, to reach its registry.
  const { NODE_EXTRA_CA_CERTS } = process.env;
  if (NODE_EXTRA_CA_CERTS !== undefined) process.env['NPM_EXTRA_CA_CERTS'] = NODE_EXTRA_CA_CERTS;
  delete process.env['NODE_EXTRA_CA_CERTS'];
}
