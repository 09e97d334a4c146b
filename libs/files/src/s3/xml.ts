// Reader for the answers of S3. Their elements have no attributes that matter, and never contain an element of the same name.

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Returns the raw content of each element with a name. */
export function elements(xml: string, name: string): string[] {
  return Array.from(xml.matchAll(new RegExp(`<${name}(?:\\s[^>]*)?>(.*?)</${name}>`, 'gs')), (match) => match[1]!);
}

/** Returns the text of the first element with a name. Keeps white space, which is part of a key. */
export function textOf(xml: string, name: string): string | undefined {
  return elements(xml, name)[0]?.replace(
    /&(?:#(x[0-9a-f]+|\d+)|(amp|lt|gt|quot|apos));/gi,
    (all, number?: string, entity?: string) =>
      number === undefined ? (ENTITIES[entity!] ?? all) : String.fromCodePoint(Number(`0${number}`)),
  );
}

export function escapeXml(text: string): string {
  return text.replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`);
}
