import type { RefObject } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

/**
 * Keeps the keyboard focus inside the stage element. Buttons there disappear when a message arrives or a command becomes unavailable. If
 * the focused button disappears, the focus moves to the row of commands.
 * @returns ref to attach to the stage element
 */
export function useFocusKeeper(): RefObject<HTMLElement | null> {
  const stage = useRef<HTMLElement>(null);
  const focused = stage.current?.contains(document.activeElement) ? document.activeElement : null;
  useLayoutEffect(() => {
    if (focused?.isConnected === false)
      stage.current?.querySelector<HTMLElement>('.actions')?.focus({ preventScroll: true });
  });
  return stage;
}
