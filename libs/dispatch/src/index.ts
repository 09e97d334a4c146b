// Hand-out of messages.
export { Dispatchers } from './dispatchers';
export type { Budget } from './window';
export { DispatchClient } from './dispatch-client';
