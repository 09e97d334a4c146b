import { readFileSync } from 'node:fs';
import path from 'node:path';
import { WORKSPACE } from '@synod/harness';

const PAGES = [
  'docs/operate/deployment.md',
  'deploy/README.md',
  'deploy/systemd/README.md',
  'deploy/compose/README.md',
  'deploy/kubernetes/README.md',
];
// A page begins with its title. Later lines with a single # may be comments in a code block.
const SECTIONS = PAGES.flatMap((page) =>
  readFileSync(path.join(WORKSPACE, page), 'utf8').replace(/^# /, '').split(/^##+ /m),
);

/** Returns a code block of the deployment guides, by its heading and its position below that heading. Only one guide may have the heading. */
export function block(heading: string, index = 0): string {
  const [section = '', ...others] = SECTIONS.filter((each) => each.startsWith(`${heading}\n`));
  if (others.length > 0) throw new Error(`the heading "${heading}" occurs more than once in ${PAGES.join(', ')}`);
  const code = [...section.matchAll(/^```\w*\n(.*?)^```$/gms)][index]?.[1];
  if (code === undefined) throw new Error(`no code block ${index} below "${heading}" in ${PAGES.join(', ')}`);
  return code;
}
