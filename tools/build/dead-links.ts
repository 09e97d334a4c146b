import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** Returns the relative links of Markdown pages that lead to no file, or to no heading in it. */
export function deadLinks(root: string, pages: readonly string[]): string[] {
  const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');
  return pages.flatMap((page) =>
    [...read(page).matchAll(/\]\((?![a-z]+:)([^)\s#]*)(?:#([^)]*))?\)/g)].flatMap(([link, target = '', anchor]) => {
      const file = target === '' ? page : path.join(path.dirname(page), target);
      const exists = existsSync(path.join(root, file));
      return exists && (anchor === undefined || anchorsIn(read(file)).has(anchor)) ? [] : [`${page}: ${link}`];
    }),
  );
}

/** Returns the anchors of a page, as GitHub derives them from its headings. A repeated heading gets a number. */
function anchorsIn(text: string): Set<string> {
  const anchors = new Set<string>();
  for (const [, heading = ''] of text.matchAll(/^#+ (.+)$/gm)) {
    const first = heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-');
    let anchor = first;
    for (let repeats = 1; anchors.has(anchor); repeats++) anchor = `${first}-${repeats}`;
    anchors.add(anchor);
  }
  return anchors;
}
