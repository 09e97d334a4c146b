// A method of `Rows` returns new rows, and leaves its own as they are. If the result of a `filter` is discarded, all rows are written.
import { SynodError } from '@synod/runtime';
import type { PipelineOptions } from '../../api/pipeline';
import { userSource } from '../../values/errors';
import { type Step, usesOf } from './steps';

/**
 * Refuses a step that leads to no output although the rows that it takes do. An input that no output needs changes no result.
 * @throws {SynodError} `invalid-argument`
 */
export function refuseUnusedSteps(steps: readonly Step[], { allowUnusedSteps }: PipelineOptions<unknown>): void {
  if (allowUnusedSteps === true) return;
  const uses = usesOf(steps);
  for (const step of steps) {
    if (step.kind === 'write') continue;
    if (!uses.has(step) && step.from.some((from) => uses.has(from))) refuse(step.kind, step.origin);
    if (uses.has(step)) for (const origin of step.unusedGroups) refuse('groupBy', origin);
  }
}

function refuse(method: string, origin: Error): never {
  const source = userSource(String(origin.stack));
  throw new SynodError(
    'invalid-argument',
    `the result of ${method} leads to no write, and ${method} does not change the rows that it is called on; go on with its result, or set allowUnusedSteps: true${source === undefined ? '' : ` (${source})`}`,
  );
}
