import type { Stage } from '../../src/api';
import { useWords } from '../context';

/** Classes of the tags for the states in which a job has ended. */
export const ENDED: Partial<Record<Stage['state'], string>> = {
  succeeded: 'up',
  failed: 'silent',
  cancelled: 'unknown',
};

export function JobState({ job: { state } }: { job: Pick<Stage, 'state'> }) {
  const isIdle = state === 'waiting' || state === 'unstarted';
  return <b class={`tag ${ENDED[state] ?? (isIdle ? 'unknown' : 'leads')}`}>{useWords().job.states[state]}</b>;
}
