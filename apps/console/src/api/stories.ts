// Stories of traced requests.

/** Steps of a request, each below its cause; trace.proto explains the fields. */
export interface Story {
  traceId: string;
  steps: StoryStep[];
  /** Sentences in English that say what the story may lack. */
  notes: string[];
  silentNodes: string[];
  droppedSteps: number;
}

export interface StoryStep {
  depth: number;
  node: string;
  text: string;
  offsetMs: number;
  durationMs: number;
  running: boolean;
  /** Kind of the failure; empty after a success. */
  failure: string;
}
