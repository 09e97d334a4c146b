import type { LinkProblem } from '../model/link';
import type { Mark, Outcome, Replica, TaskRow } from '../model/scene';
import type { Bug, ChapterId, Part, Verb } from '../model/script';
import type { Topic } from '../model/topics';

export interface Lesson {
  readonly title: string;
  readonly intro: readonly string[];
  /** For each step of the tour, the label of its button and the explanation of its result. */
  readonly steps: readonly (readonly [action: string, result: string])[];
  readonly experiment: string;
  readonly question: string;
  readonly answer: string;
}

/** Reason for a notice at the top of the page. */
export type Notice = LinkProblem | 'too-many-actions' | 'time-is-up' | 'no-more-events' | 'stopped';

/** All words of the page in one language. Text between backticks is shown as code, and `{name}` is a placeholder. */
export interface Words<Label extends string = string> {
  readonly parts: Readonly<Record<Part, string>>;
  readonly lessons: Readonly<Record<ChapterId, Lesson>>;
  readonly topics: Readonly<Record<Topic, string>>;
  readonly verbs: Readonly<Record<Exclude<Verb, 'next'>, string>>;
  readonly marks: Readonly<Record<Mark, string>>;
  readonly outcomes: Readonly<Record<Outcome, string>>;
  readonly roles: Readonly<Record<Replica['role'], string>>;
  readonly taskStates: Readonly<Record<TaskRow['state'], string>>;
  readonly bugs: Readonly<Record<Bug, string>>;
  /** Meaning of each invariant, by name. The page shows any other invariant by its name alone. */
  readonly invariants: Readonly<Record<string, string>>;
  readonly notices: Readonly<Record<Notice, string>>;
  readonly labels: Readonly<Record<Label, string>>;
}

/** Replaces the placeholders in a text. */
export function fill(text: string, args: Readonly<Record<string, string | number>>): string {
  return text.replace(/\{(\w+)\}/g, (placeholder, name: string) => String(args[name] ?? placeholder));
}
