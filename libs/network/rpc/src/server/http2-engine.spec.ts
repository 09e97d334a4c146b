import { describeEngine } from '../testing/engine-conformance';

describeEngine('built-in');
