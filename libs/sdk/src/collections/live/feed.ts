import { conditionText } from '@synod/records';
import { type Cancel, onAbort } from '@synod/runtime';
import type { ChangeRouter, Recipient } from './change-router';
import type { Dependency } from './dependency';

/** Entry of a live query at the router of one collection: its own, or that of a relation. */
export class Feed {
  private filedCondition: { readonly text: string; readonly remove: Cancel } | undefined;
  private removePlaces: Cancel | undefined;

  constructor(
    readonly router: ChangeRouter,
    readonly recipient: Recipient,
    until: AbortSignal,
  ) {
    router.add(recipient, until);
    onAbort(until, () => {
      this.filedCondition?.remove();
      this.removePlaces?.();
    });
  }

  /** Asks for the changes that may concern a new result. */
  file({ condition, places }: Dependency): void {
    const { byPlace, byCondition } = this.router;
    this.removePlaces?.();
    this.removePlaces = byPlace.add(places, this.recipient);
    const text = conditionText(condition);
    if (text === this.filedCondition?.text) return;
    this.filedCondition?.remove();
    this.filedCondition = { text, remove: byCondition.add(condition, this.recipient) };
  }
}
