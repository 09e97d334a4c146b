// Old data: release 0.5.0 cannot read a definition with a shape. So a declaration during the upgrade leaves its shape out, and its process
// stores the shape when the upgrade is finalized.
import { withDeclaration } from '@synod/records';
import { onAbort, UNLIMITED } from '@synod/runtime';
import type { Calls } from '../../calls';
import { type Context, hasKind } from '../context';
import { changeDefinition } from './definitions';

const RETRY_US = 5_000_000;

/** Latest declaration of each collection whose shape is still to be stored, for each client. */
const waiting = new WeakMap<Calls, Map<string, Context>>();

/** Stores the shape of a declaration as soon as the cluster allows it. Until then, it sets no timer and sends nothing. */
export function storeShapeLater(context: Context): void {
  const { calls, layout, store } = context;
  const { timers } = store.router.waits;
  const contexts = waiting.getOrInsertComputed(calls, () => new Map());
  const isWaiting = contexts.has(layout.name);
  contexts.set(layout.name, context);
  if (isWaiting) return;
  let cancel = store.routing.store.onChange(startIfAllowed);
  const release = onAbort(calls.closed, () => cancel());
  startIfAllowed();

  function startIfAllowed(): void {
    if (!store.routing.store.supports('collection-rules')) return;
    cancel();
    void attempt();
  }

  async function attempt(): Promise<void> {
    const { declared } = contexts.get(layout.name) as Context;
    try {
      await changeDefinition(context, { ...UNLIMITED, signal: calls.closed }, (stored) => {
        // A process that has started since then has a newer declaration, and a drop is not undone.
        if (stored === undefined || stored.dropping || stored.shape !== undefined) return stored;
        return withDeclaration(layout.name, stored, { ...declared, indexes: [] });
      });
    } catch (error) {
      // A process that may only read leaves the shape to the writers.
      const isFinal =
        hasKind(error, 'permission-denied') ||
        (hasKind(error, 'failed-precondition') && error.details.reason === 'declaration-differs');
      if (!isFinal && !calls.closed.aborted) {
        cancel = timers.after(RETRY_US, () => void attempt());
        return;
      }
    }
    contexts.delete(layout.name);
    release();
  }
}
