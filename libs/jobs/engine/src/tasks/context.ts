import type { Program } from '../programs/program';
import type { Attempt } from '../attempt/attempt';
import type { ExecutorPorts } from '../attempt/ports';

/** Dependencies of a map or reduce attempt. */
export interface TaskContext extends ExecutorPorts {
  readonly program: Program;
  readonly attempt: Attempt;
}
