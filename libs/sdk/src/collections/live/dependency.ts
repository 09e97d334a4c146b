import type { Condition, Place } from '@synod/records';
import type { Transition } from './transitions';

/** Share of one collection in a result. Only a record that matches the condition, or lies at one of the places, can change it. */
export interface Dependency {
  /** Condition of the plan. */
  readonly condition: Condition;
  readonly places: Iterable<Place>;
  /** Brings the value up to date with later commits. Returns false, and keeps the value, if that takes a new read. */
  absorb(transitions: readonly Transition[]): boolean;
}
