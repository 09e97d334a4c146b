export { OtlpReceiver } from './otlp-receiver';
export { pathsBelow, type SeenSpan } from './span-paths';
