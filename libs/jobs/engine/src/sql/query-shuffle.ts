import { badInput } from '../attempt/failure';
import type { SqlStep } from '../pipeline/plan/steps';
import type { Shuffle } from '../pipeline/shuffles/shuffle';

export function queryShuffle(_step: SqlStep): Shuffle {
  throw badInput('this worker cannot run SQL');
}
