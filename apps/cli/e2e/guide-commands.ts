import { readFileSync } from 'node:fs';
import path from 'node:path';
import { finished, WORKSPACE } from '@synod/harness';
import { DEFAULT_PORT_BASE } from '@synod/launcher';
import type { Place } from './test-cluster';

const GUIDE = readFileSync(path.join(WORKSPACE, 'docs/operate/local-cluster.md'), 'utf8');

/** Returns the code blocks in the given language from one section of docs/operate/local-cluster.md. */
export function blocks(heading: string, language = 'sh'): string[] {
  const [, section] = GUIDE.split(`\n## ${heading}\n`);
  if (section === undefined) throw new Error(`docs/operate/local-cluster.md has no heading ${heading}`);
  const fences = section.split(/^##/m)[0]?.matchAll(/^```(\w+)\n(.*?)^```$/gms) ?? [];
  return [...fences].filter(([, tag]) => tag === language).map(([, , code = '']) => code);
}

/**
 * Runs shell commands from the guide in the folder `cwd`. The ports and `/tmp/` paths in the commands are first replaced with the test's
 * own ports and folder, which `place` provides.
 */
export async function runCommands(place: Place, cwd: string, commands: string): Promise<string> {
  const shift = place.portBase - DEFAULT_PORT_BASE;
  const here = commands
    .replaceAll(/(?<=127\.0\.0\.1:)\d+/g, (port) => String(Number(port) + shift))
    .replaceAll('/tmp/', `${place.folder}/`);
  const env = { SYNOD_ENDPOINTS: place.endpoint, ETCDCTL_ENDPOINTS: place.endpoint };
  const { code, output } = await finished('sh', ['-euc', here], { cwd, env });
  if (code !== 0) throw new Error(`${here}\nended with ${code}: ${output}`);
  return output;
}
