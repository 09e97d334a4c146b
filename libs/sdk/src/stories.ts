import { serviceDefinition, type traceV1 } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import {
  type Clock,
  pause,
  silentLog,
  systemClock,
  systemRandom,
  type Timers,
  traceContext,
  traceIdOf,
  type Tracer,
} from '@synod/runtime';
import { type Collector, SpanTracer, StepBook } from '@synod/tracing';
import type { Stories } from './api/stories';
import { checkText, wrong } from './arguments';
import type { Calls } from './calls';

/** Time for which `story` waits for running steps. A leader waits one second for a late vote. */
const SETTLE_US = 1_500_000;
const ASK_AGAIN_US = 150_000;

interface StoryPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Tracer of the client; with its `book`, a story has the client's own steps too. */
  readonly tracer?: (Tracer & { readonly book?: StepBook }) | undefined;
}

/** Returns the tracer of a client in a real process. It keeps its steps, and logs none. */
export function clientTracer(collector?: Collector): SpanTracer {
  return new SpanTracer(
    new StepBook({ clock: systemClock, random: systemRandom, log: silentLog, isClient: true }),
    collector,
  );
}

export function openStories(ports: StoryPorts, etcd: Pick<EtcdCoordination, 'read'>, calls: Calls): Stories {
  const { clock, tracer } = ports;
  return {
    trace: async (traceId, work) => {
      const id = checkedId(traceId);
      if (typeof work !== 'function') throw wrong(work, 'work', 'a function');
      const span = tracer?.resume(traceContext(undefined, id), 'client');
      // At a limit, the calls must not join an outer story.
      return span?.during(work) ?? tracer?.within(undefined, work) ?? work();
    },
    story: async (traceId, options) => {
      const id = checkedId(traceId);
      const call = calls.begin(options);
      const inFull = options?.inFull ?? false;
      if (typeof inFull !== 'boolean') throw wrong(inFull, 'inFull', 'true or false');
      const { GetStory } = serviceDefinition('synod.trace.v1.Trace');
      const settledUs = clock.monotonicUs() + SETTLE_US;
      for (;;) {
        const own = tracer?.book?.stepsOf(id);
        const request = { traceId: id, withSteps: true, inFull, callerSteps: own?.steps ?? [] };
        const ask = (): Promise<traceV1.GetStoryResponse__Output> => etcd.read(GetStory, request, call);
        // The question is no part of a story.
        const story = await (tracer?.within(undefined, ask) ?? ask());
        const mayWait = clock.monotonicUs() + 2 * ASK_AGAIN_US < Math.min(settledUs, call.deadlineUs);
        if (mayWait && story.steps.some(({ running }) => running)) {
          await pause(ports, call, ASK_AGAIN_US);
          continue;
        }
        const dropped = own?.droppedSteps ?? 0;
        const note =
          dropped === 0 ? [] : [`the client has dropped at least ${dropped} of its steps, because of its limits`];
        const steps = story.steps.map(({ failure, ...step }) => ({ ...step, ...(failure !== '' && { failure }) }));
        return { ...story, steps, notes: [...story.notes, ...note], droppedSteps: story.droppedSteps + dropped };
      }
    },
  };
}

function checkedId(traceId: unknown): string {
  checkText(traceId, 'traceId');
  if (traceId === '') throw wrong(traceId, 'traceId', 'a text of at least one character');
  return traceIdOf(traceId);
}
