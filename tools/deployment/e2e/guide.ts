import { readFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '@synod/harness';

const GUIDE = readFileSync(path.join(WORKSPACE, 'docs/operate/deployment.md'), 'utf8');

/** Returns a code block of docs/operate/deployment.md, by its heading and its position below that heading. */
export function block(heading: string, index = 0): string {
  const section = GUIDE.split(/^##+ /m).find((each) => each.startsWith(`${heading}\n`));
  const code = [...(section ?? '').matchAll(/^```\w*\n(.*?)^```$/gms)][index]?.[1];
  if (code === undefined) throw new Error(`docs/operate/deployment.md has no code block ${index} below "${heading}"`);
  return code;
}
