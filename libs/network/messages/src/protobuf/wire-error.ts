/** Error for bytes that are no valid message. If protobufjs has rejected them, its error is the `cause`. */
export class WireError extends Error {}
