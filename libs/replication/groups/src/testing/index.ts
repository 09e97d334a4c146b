export { stateDigest } from './state-digest';
