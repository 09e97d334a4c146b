// The standard variables that the tracer provider of OpenTelemetry does not read itself. Its package for Node.js does, but brings every
// exporter and instrumentation along. A missing or malformed value leaves the default of the specification.
import { getNumberFromEnv, getStringFromEnv } from '@opentelemetry/core';
import {
  AlwaysOffSampler,
  AlwaysOnSampler,
  type BatchSpanProcessorOptions,
  ParentBasedSampler,
  type Sampler,
  type SpanLimits,
  TraceIdRatioBasedSampler,
} from '@opentelemetry/sdk-trace';

const PARENT_BASED = 'parentbased_';

/** Returns the sampler that OTEL_TRACES_SAMPLER names. */
export function samplerOfVariables(): Sampler {
  const name = getStringFromEnv('OTEL_TRACES_SAMPLER') ?? '';
  const own = rootSampler(name);
  const root = name.startsWith(PARENT_BASED) ? rootSampler(name.slice(PARENT_BASED.length)) : undefined;
  return own ?? new ParentBasedSampler({ root: root ?? new AlwaysOnSampler() });
}

/** Returns the sizes and times of the queue of spans. */
export function batchingOfVariables(): Omit<BatchSpanProcessorOptions, 'exporter'> {
  return numbersOf({
    maxQueueSize: ['OTEL_BSP_MAX_QUEUE_SIZE'],
    maxExportBatchSize: ['OTEL_BSP_MAX_EXPORT_BATCH_SIZE'],
    scheduledDelayMillis: ['OTEL_BSP_SCHEDULE_DELAY'],
    exportTimeoutMillis: ['OTEL_BSP_EXPORT_TIMEOUT'],
  });
}

/** Returns the limits of one span. */
export function spanLimitsOfVariables(): SpanLimits {
  return numbersOf({
    attributeValueLengthLimit: ['OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT', 'OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT'],
    attributeCountLimit: ['OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT', 'OTEL_ATTRIBUTE_COUNT_LIMIT'],
    linkCountLimit: ['OTEL_SPAN_LINK_COUNT_LIMIT'],
    eventCountLimit: ['OTEL_SPAN_EVENT_COUNT_LIMIT'],
    attributePerEventCountLimit: ['OTEL_SPAN_ATTRIBUTE_PER_EVENT_COUNT_LIMIT'],
    attributePerLinkCountLimit: ['OTEL_SPAN_ATTRIBUTE_PER_LINK_COUNT_LIMIT'],
  });
}

function rootSampler(name: string): Sampler | undefined {
  if (name === 'always_on') return new AlwaysOnSampler();
  if (name === 'always_off') return new AlwaysOffSampler();
  if (name !== 'traceidratio') return undefined;
  const ratio = getNumberFromEnv('OTEL_TRACES_SAMPLER_ARG') ?? 1;
  return new TraceIdRatioBasedSampler(ratio >= 0 && ratio <= 1 ? ratio : 1);
}

/** Gives each option the number of its first variable that has one, and leaves out the other options. */
function numbersOf(variables: Readonly<Record<string, readonly string[]>>): Record<string, number> {
  const numbers: Record<string, number> = {};
  for (const [option, names] of Object.entries(variables)) {
    const value = names.map((name) => getNumberFromEnv(name)).find((each) => each !== undefined);
    if (value !== undefined) numbers[option] = value;
  }
  return numbers;
}
