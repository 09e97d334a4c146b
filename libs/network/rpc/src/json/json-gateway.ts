import {
  jsonCodecs,
  serviceDefinition,
  type MethodDefinition,
  type MessageShape,
  type ServiceName,
} from '@synod/messages';
import { answerText, type HttpExchange } from '../http/http-exchange';
import { timeoutMs } from '../server/incoming-call';
import type { Route } from '../server/server-engine';
import { JsonIncomingCall, type JsonMethod } from './json-incoming-call';

export type JsonOptions = Partial<Pick<JsonMethod, 'outlivesRequest'>>;

/** Serves gRPC methods to clients that send JSON over HTTP. The handlers, limits and permissions are those of the gRPC calls. */
export class JsonGateway {
  private readonly methods = new Map<string, () => readonly [Route, JsonMethod]>();

  /**
   * Adds a method.
   * @param url path for HTTP requests
   * @param method path of the method, `/package.Service/Method`
   */
  add(url: string, method: string, route: Route, options: JsonOptions): void {
    let found: readonly [Route, JsonMethod] | undefined;
    // Create the codecs at the first request, because few clients use JSON.
    this.methods.set(url, () => (found ??= [route, jsonMethod(method, route, options)]));
  }

  /**
   * Serves a request.
   * @returns false if its URL matches no gRPC method
   */
  serve(exchange: HttpExchange): boolean {
    const [url = ''] = exchange.url.split('?', 1);
    const find = this.methods.get(url);
    if (find === undefined) return false;
    if (exchange.method !== 'POST') answerText(exchange, 405, 'Method Not Allowed\n');
    else {
      const [route, method] = find();
      const deadlineAtMs = Date.now() + (timeoutMs(exchange.header('grpc-timeout')) ?? Infinity);
      route.serve(new JsonIncomingCall(exchange, method, deadlineAtMs));
    }
    return true;
  }
}

function jsonMethod(
  path: string,
  { messageBytesMax, memory }: Route,
  { outlivesRequest = false }: JsonOptions,
): JsonMethod {
  const [, service = '', name = ''] = path.split('/');
  const methods: Readonly<Record<string, MethodDefinition<MessageShape, MessageShape>>> = serviceDefinition(
    service as ServiceName,
  );
  const { requestStream = false, responseStream = false } = methods[name] ?? {};
  return { ...jsonCodecs(service, name), requestStream, responseStream, outlivesRequest, messageBytesMax, memory };
}
