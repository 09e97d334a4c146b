import type { Client } from '@synod/sdk';
import { readableText } from '@synod/service-kit';
import type { RequestOf, Story } from '../api';

/** Asks a consensus member for a story. The member shows a user who is no operator only the steps of their own calls. */
export async function readStory(synod: Client, { id, inFull }: RequestOf<'story'>): Promise<Story> {
  const { traceId, steps, notes, silentNodes, droppedSteps } = await synod.story(id, { inFull });
  return {
    traceId,
    steps: steps.map(({ depth, node, text, offsetMs, durationMs, running, failure = '' }) => ({
      ...{ depth, offsetMs, durationMs, running },
      ...{ node: shown(node), text: shown(text), failure: shown(failure) },
    })),
    notes: notes.map(shown),
    silentNodes: silentNodes.map(shown),
    droppedSteps,
  };
}

/** Escapes the characters that would hide or reorder text. Others choose the names of nodes and of programs. */
function shown(text: string): string {
  return readableText(Buffer.from(text));
}
