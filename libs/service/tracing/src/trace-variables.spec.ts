import { batchingOfVariables, samplerOfVariables, spanLimitsOfVariables } from './trace-variables';

const set = (variables: Record<string, string>) => jest.replaceProperty(process, 'env', variables);

afterEach(() => jest.restoreAllMocks());

it.each([
  ['', '', /^ParentBased\{root=AlwaysOnSampler/],
  ['xray', '', /^ParentBased\{root=AlwaysOnSampler/],
  ['always_off', '', /^AlwaysOffSampler$/],
  ['parentbased_always_off', '', /^ParentBased\{root=AlwaysOffSampler/],
  ['traceidratio', '0.25', /^TraceIdRatioBased\{0\.25\}$/],
  ['traceidratio', 'half', /^TraceIdRatioBased\{1\}$/],
  ['parentbased_traceidratio', '0.01', /^ParentBased\{root=TraceIdRatioBased\{0\.01\}/],
])('the sampler %p with the argument %p is %p', (name, argument, expected) => {
  set({ OTEL_TRACES_SAMPLER: name, OTEL_TRACES_SAMPLER_ARG: argument });
  expect(samplerOfVariables().toString()).toMatch(expected);
});

it('the queue takes the numbers that are set, and keeps its other defaults', () => {
  set({ OTEL_BSP_MAX_QUEUE_SIZE: '64', OTEL_BSP_SCHEDULE_DELAY: 'soon' });
  expect(batchingOfVariables()).toStrictEqual({ maxQueueSize: 64 });
});

it('a limit for spans wins over the general one', () => {
  set({
    OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT: '3',
    OTEL_ATTRIBUTE_COUNT_LIMIT: '9',
    OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT: '20',
  });
  expect(spanLimitsOfVariables()).toStrictEqual({ attributeCountLimit: 3, attributeValueLengthLimit: 20 });
});
