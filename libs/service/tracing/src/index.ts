export { hasApplicationProvider, openTracing, type TracingOptions } from './open-tracing';
export type { SpanCounts, Tracing } from './tracing';
