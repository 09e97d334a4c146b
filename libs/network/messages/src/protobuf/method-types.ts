/** TypeScript types of a message before encoding (`input`) and after decoding (`output`). */
export interface MessageShape {
  readonly input: unknown;
  readonly output: unknown;
}

/** gRPC method with one request and one response. */
export interface Unary<Request extends MessageShape, Response extends MessageShape> {
  readonly shape: 'unary';
  readonly request: Request;
  readonly response: Response;
}

export interface ClientStream<Request extends MessageShape, Response extends MessageShape> {
  readonly shape: 'client-stream';
  readonly request: Request;
  readonly response: Response;
}

export interface ServerStream<Request extends MessageShape, Response extends MessageShape> {
  readonly shape: 'server-stream';
  readonly request: Request;
  readonly response: Response;
}

export interface BidiStream<Request extends MessageShape, Response extends MessageShape> {
  readonly shape: 'bidi-stream';
  readonly request: Request;
  readonly response: Response;
}

export type MethodShape =
  | Unary<MessageShape, MessageShape>
  | ClientStream<MessageShape, MessageShape>
  | ServerStream<MessageShape, MessageShape>
  | BidiStream<MessageShape, MessageShape>;
