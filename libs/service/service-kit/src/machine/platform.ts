import { UsageError } from '../usage-error';

/**
 * Checks that nodes can run on this operating system. They must sync folders and end process groups. Clients need neither.
 * @throws {UsageError} on Windows
 */
export function checkPlatform(): void {
  if (process.platform !== 'win32') return;
  throw new UsageError(
    'on Windows, a cluster needs WSL: run "wsl --install", and start the cluster there; your application can stay on Windows',
  );
}
