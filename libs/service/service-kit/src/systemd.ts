import { execFile } from 'node:child_process';
import type { Log } from '@synod/runtime';

/**
 * Reports the service's state to systemd, for units with `Type=notify`. Does nothing if systemd expects no notification. Uses the
 * `systemd-notify` program, because Node.js lacks the required Unix datagram sockets.
 */
export function notifySystemd(
  state: 'READY=1' | 'STOPPING=1',
  { env, log }: { readonly env: Readonly<Record<string, string | undefined>>; readonly log: Log },
): void {
  if ((env['NOTIFY_SOCKET'] ?? '') === '') return;
  execFile('systemd-notify', [state], { env }, (error) => {
    if (error !== null) log.warn('systemd cannot be notified', { state, reason: error.message.trim() });
  });
}
