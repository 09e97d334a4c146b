export { decodeResult, encodeStep } from '../queries/remote-step';
export { ArrayCollection } from './array-collection';
export { decodeResults, encodeLinks } from '../queries/link-steps';
export { encodeElement } from '../tuple';
