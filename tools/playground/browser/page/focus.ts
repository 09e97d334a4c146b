import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

/**
 * Keeps the keyboard's focus on the stage. Buttons come and go there: a message arrives, or a command is no longer on offer. If the focused
 * button disappears, the focus moves to the row of commands.
 * @returns reference to put on the stage's element
 */
export function useFocusKeeper(): RefObject<HTMLElement> {
  const stage = useRef<HTMLElement>(null);
  const focused = stage.current?.contains(document.activeElement) ? document.activeElement : null;
  useLayoutEffect(() => {
    if (focused?.isConnected === false)
      stage.current?.querySelector<HTMLElement>('.actions')?.focus({ preventScroll: true });
  });
  return stage;
}
