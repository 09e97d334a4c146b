export { SpanTracer } from './span-tracer';
export type { Collector } from './collector';
export { hasApplicationProvider, openCollector } from './open-collector';
export { StepBook } from './story/step-book';
export { type NodeSteps, type Story, tellStory } from './story/story';
