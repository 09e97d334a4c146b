import { status, StatusError, type Undecodable } from '@synod/rpc';

/**
 * Creates etcd's error for an undecodable message: status INTERNAL with the text of grpc-go. The text differs between streaming and unary
 * calls.
 */
export const undecodable: Undecodable = (cause, { stream }) => {
  const what = stream ? 'failed to unmarshal the received message' : 'error unmarshalling request:';
  return new StatusError(status.INTERNAL, `grpc: ${what} ${reasonOf(cause)}`);
};

function reasonOf(cause: Error): string {
  // A RangeError means that a field claims more bytes than the message has left.
  if (cause instanceof RangeError) return 'unexpected EOF';
  const wireType = /^invalid wire type (\d)/.exec(cause.message)?.[1];
  return `proto: ${wireType === undefined ? cause.message : `illegal wireType ${wireType}`}`;
}
