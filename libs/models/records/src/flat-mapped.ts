/** Does what `flatMap` does. V8 runs that method outside of compiled code, and a lone query would call it a dozen times. */
export function flatMapped<T, U>(items: readonly T[], map: (item: T, at: number) => readonly U[]): U[] {
  const all: U[] = [];
  for (let at = 0; at < items.length; at++) for (const each of map(items[at] as T, at)) all.push(each);
  return all;
}
