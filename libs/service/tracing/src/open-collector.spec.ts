import { trace } from '@opentelemetry/api';
import { TracerProvider } from '@opentelemetry/sdk-trace';
import { hasApplicationProvider, openCollector } from './open-collector';

const mockExporting = jest.fn(() => 'tracer');
let mockLoads = 0;
jest.mock('./opentelemetry', () => {
  mockLoads++;
  return { exportingCollector: mockExporting };
});

const ENDPOINT = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:4318' };

function open(env: Record<string, string>): { on: boolean; loaded: boolean; warnings: string[] } {
  jest.resetModules();
  mockLoads = 0;
  const replaced = jest.replaceProperty(process, 'env', env);
  const warnings: string[] = [];
  const tracing = openCollector({ log: { info: () => undefined, warn: (message) => warnings.push(message) } });
  replaced.restore();
  return { on: tracing !== undefined, loaded: mockLoads > 0, warnings };
}

describe('openCollector', () => {
  it.each<Record<string, string>>([
    {},
    { OTEL_SERVICE_NAME: 'shop', OTEL_EXPORTER_OTLP_ENDPOINT: '' },
    { ...ENDPOINT, OTEL_SDK_DISABLED: 'TRUE' },
    { ...ENDPOINT, OTEL_TRACES_EXPORTER: 'none' },
  ])('tracing is off, and the OpenTelemetry SDK is not loaded, with %j', (env) => {
    expect(open(env)).toEqual({ on: false, loaded: false, warnings: [] });
  });

  it.each<Record<string, string>>([
    ENDPOINT,
    { OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'https://collector/v1/traces' },
    { OTEL_TRACES_EXPORTER: 'console, otlp' },
    { ...ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc', OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: 'http/protobuf' },
  ])('tracing is on with %j', (env) => {
    expect(open(env)).toEqual({ on: true, loaded: true, warnings: [] });
  });

  it.each<[Record<string, string>, string]>([
    [{ OTEL_TRACES_EXPORTER: 'zipkin' }, 'set it to otlp'],
    [{ ...ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' }, 'to http/protobuf'],
    [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'collector:4318' }, 'is no URL'],
  ])('tracing stays off, and a warning says what to change, with %j', (env, advice) => {
    expect(open(env)).toEqual({ on: false, loaded: false, warnings: [expect.stringContaining(advice)] });
  });
});

it("hasApplicationProvider follows the registration of the application's provider", () => {
  expect(hasApplicationProvider()).toBe(false);
  trace.setGlobalTracerProvider(new TracerProvider());
  expect(hasApplicationProvider()).toBe(true);
  trace.disable();
  expect(hasApplicationProvider()).toBe(false);
});
