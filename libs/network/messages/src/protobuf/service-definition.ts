import type { ServiceTypes } from '../gen/types';
import type { MessageTypes } from '../gen/types';
import { messageCodec, type MessageCodec } from './message-codec';
import type { MessageShape, MethodShape } from './method-types';
import { methodsOf } from './schema';

/** Definition of a gRPC method. Compatible with `MethodDefinition` of grpc-js. */
export interface MethodDefinition<Request extends MessageShape, Response extends MessageShape> {
  /** Full name of the method, as `/package.Service/Method`. */
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  readonly requestSerialize: (request: Request['input']) => Buffer;
  readonly requestDeserialize: (bytes: Buffer) => Request['output'];
  readonly responseSerialize: (response: Response['input']) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response['output'];
}

export type ServiceName = keyof ServiceTypes;

/** Definitions of all methods of a service, keyed by method name. */
export type ServiceDefinition<Name extends ServiceName> = {
  readonly [Method in keyof ServiceTypes[Name]]: ServiceTypes[Name][Method] extends MethodShape
    ? MethodDefinition<ServiceTypes[Name][Method]['request'], ServiceTypes[Name][Method]['response']>
    : never;
};

const definitions = new Map<string, Record<string, MethodDefinition<MessageShape, MessageShape>>>();

/** Returns the definition of a service in protos/ by its full name, such as `etcdserverpb.KV`. Repeated calls are cheap. */
export function serviceDefinition<Name extends ServiceName>(name: Name): ServiceDefinition<Name> {
  let definition = definitions.get(name);
  if (definition === undefined) {
    definition = createDefinition(name);
    definitions.set(name, definition);
  }
  return definition as ServiceDefinition<Name>;
}

function createDefinition(name: string): Record<string, MethodDefinition<MessageShape, MessageShape>> {
  return Object.fromEntries(
    Array.from(methodsOf(name), ([methodName, method]) => {
      const request = messageCodec(method.requestType as keyof MessageTypes) as MessageCodec<unknown, unknown>;
      const response = messageCodec(method.responseType as keyof MessageTypes) as MessageCodec<unknown, unknown>;
      const definition: MethodDefinition<MessageShape, MessageShape> = {
        path: `/${name}/${methodName}`,
        requestStream: method.requestStream === true,
        responseStream: method.responseStream === true,
        requestSerialize: (message) => request.encode(message),
        requestDeserialize: (bytes) => request.decode(bytes),
        responseSerialize: (message) => response.encode(message),
        responseDeserialize: (bytes) => response.decode(bytes),
      };
      return [methodName, definition];
    }),
  );
}
