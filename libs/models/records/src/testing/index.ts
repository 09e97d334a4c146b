export { decodeResult } from '../queries/remote-step';
export { encodeStep } from '../queries/step-text';
export { ArrayCollection } from './array-collection';
export { decodeResults, encodeLinks } from '../queries/link-steps';
export { encodeElement } from '../tuple';
export { decodeReport, encodeBatch } from '../queries/pushdown/batch';
