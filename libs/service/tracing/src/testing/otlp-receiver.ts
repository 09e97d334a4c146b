import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import protobuf from 'protobufjs';
import type { SeenSpan } from './span-paths';

/** The fields that tests read. Source: opentelemetry/proto/collector/trace/v1/trace_service.proto and its imports, version 1. */
const SCHEMA = `syntax = "proto3";
  message Request { repeated ResourceSpans resource_spans = 1; }
  message ResourceSpans { Resource resource = 1; repeated ScopeSpans scope_spans = 2; }
  message Resource { repeated KeyValue attributes = 1; }
  message ScopeSpans { repeated Span spans = 2; }
  message Span {
    bytes trace_id = 1; bytes span_id = 2; bytes parent_span_id = 4; string name = 5;
    repeated KeyValue attributes = 9; repeated Link links = 13;
  }
  message Link { bytes span_id = 2; }
  message KeyValue { string key = 1; AnyValue value = 2; }
  message AnyValue { oneof value { string string_value = 1; int64 int_value = 3; } }`;

type Attributes = { key: string; value: { stringValue?: string; intValue?: number } }[];
type WireSpan = Record<'traceId' | 'spanId', Buffer> & {
  parentSpanId?: Buffer;
  name: string;
  attributes: Attributes;
  links: { spanId: Buffer }[];
};
interface WireRequest {
  resourceSpans: { resource: { attributes: Attributes }; scopeSpans: { spans: WireSpan[] }[] }[];
}

/** Test stand-in for an OpenTelemetry collector. Accepts OTLP over HTTP with protobuf, and keeps all spans. */
export class OtlpReceiver {
  readonly spans: SeenSpan[] = [];
  /** Response to export requests. `hang` imitates a frozen collector: requests get no answer until `thaw` is called. */
  behaviour: 'accept' | 'reject' | 'hang' = 'accept';
  /** Number of exports that have arrived. */
  exports = 0;
  private readonly frozen: (() => void)[] = [];
  private readonly type = protobuf.parse(SCHEMA).root.lookupType('Request');
  private readonly server = createServer((request, response) => {
    this.receive(request, response).catch(() => response.destroy());
  });

  static async listen(): Promise<OtlpReceiver> {
    const receiver = new OtlpReceiver();
    await once(receiver.server.listen(0, '127.0.0.1'), 'listening');
    return receiver;
  }

  /** Variables that make a process send its spans to this receiver without delay. */
  get env(): Record<string, string> {
    const { port } = this.server.address() as AddressInfo;
    return { OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${port}`, OTEL_BSP_SCHEDULE_DELAY: '50' };
  }

  /** Number of exports that wait for an answer. */
  get unanswered(): number {
    return this.frozen.length;
  }

  /** Accepts the waiting exports and all later ones. */
  thaw(): void {
    this.behaviour = 'accept';
    for (const proceed of this.frozen.splice(0)) proceed();
  }

  async close(): Promise<void> {
    this.server.close();
    this.server.closeAllConnections();
    await once(this.server, 'close');
  }

  private async receive(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await buffer(request);
    this.exports++;
    if (this.behaviour === 'hang') await new Promise<void>((proceed) => this.frozen.push(proceed));
    const isOtlp = request.url === '/v1/traces' && request.headers['content-type'] === 'application/x-protobuf';
    if (this.behaviour === 'reject' || !isOtlp) {
      response.writeHead(400).end();
      return;
    }
    const { resourceSpans } = this.type.toObject(this.type.decode(body), {
      arrays: true,
      longs: Number,
    }) as WireRequest;
    for (const { resource, scopeSpans } of resourceSpans) {
      const service = String(recordOf(resource.attributes)['service.name']);
      for (const { spans } of scopeSpans) this.spans.push(...spans.map((span) => seen(service, span)));
    }
    response.end();
  }
}

function seen(service: string, { name, traceId, spanId, parentSpanId, links, attributes }: WireSpan): SeenSpan {
  return {
    service,
    name,
    traceId: traceId.toString('hex'),
    spanId: spanId.toString('hex'),
    parentId: parentSpanId?.toString('hex') ?? '',
    links: links.map((link) => link.spanId.toString('hex')),
    attributes: recordOf(attributes),
  };
}

function recordOf(attributes: Attributes): Record<string, unknown> {
  return Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue ?? value.intValue]));
}
