import type { Mutant } from './mutant';

export const LASTING_MUTANTS: readonly Mutant[] = [];
