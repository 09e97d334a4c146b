import type { MethodShape, ServiceName, ServiceTypes } from '@synod/messages';
import type { CallContext } from './call-context';

/** Sends the responses of a bidirectional stream, with a bounded queue. */
export interface ResponseWriter<T> {
  /** Sends a message. @returns false if the message was not sent, because the client is gone or the queue is full */
  send(message: T): boolean;
  /** Waits until the queue has room again or the client is gone. */
  drained(): Promise<void>;
  /** Account of the port's budget, for a handler that keeps responses until it can send them. */
  readonly backlog?: { hasRoom(moreBytes: number): boolean; setBacklog(bytes: number): void };
}

/** Handler of one method. The handler can throw a `SynodError` or a `StatusError`. Any other error is a bug, and the client receives INTERNAL. */
export type Handler<M extends MethodShape> = M extends { readonly shape: 'unary' }
  ? (request: M['request']['output'], context: CallContext) => Promise<M['response']['input']> | M['response']['input']
  : M extends { readonly shape: 'client-stream' }
    ? (requests: AsyncIterable<M['request']['output']>, context: CallContext) => Promise<M['response']['input']>
    : M extends { readonly shape: 'server-stream' }
      ? (request: M['request']['output'], context: CallContext) => AsyncIterable<M['response']['input']>
      : (
          requests: AsyncIterable<M['request']['output']>,
          responses: ResponseWriter<M['response']['input']>,
          context: CallContext,
        ) => Promise<void>;

/** Handlers of a service, by method name. */
export type ServiceHandlers<Name extends ServiceName> = {
  readonly [Method in keyof ServiceTypes[Name]]?: ServiceTypes[Name][Method] extends MethodShape
    ? Handler<ServiceTypes[Name][Method]>
    : never;
};

/** Type-erased unary handler. Its request and response types are checked at registration. */
export type AnyUnaryHandler = (request: unknown, context: CallContext) => unknown;
export type AnyClientStreamHandler = (requests: AsyncIterable<unknown>, context: CallContext) => Promise<unknown>;
export type AnyServerStreamHandler = (request: unknown, context: CallContext) => AsyncIterable<unknown>;
export type AnyBidiHandler = (
  requests: AsyncIterable<unknown>,
  responses: ResponseWriter<unknown>,
  context: CallContext,
) => Promise<void>;
