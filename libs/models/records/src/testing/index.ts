export { decodeResult, encodeStep } from '../queries/remote-step';
export { ArrayCollection } from './array-collection';
