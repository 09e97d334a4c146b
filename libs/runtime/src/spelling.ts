/** Reports whether two names are equal. Long names may differ in one letter, or in the order of two letters. */
export function isNear(known: string, given: string): boolean {
  if (known.length < 6 || known === given) return known === given;
  let at = 0;
  while (known[at] === given[at]) at++;
  const [a, b] = [known.slice(at), given.slice(at)];
  return a.slice(1) === b || a === b.slice(1) || a.slice(1) === b.slice(1) || `${a[1]}${a[0]}${a.slice(2)}` === b;
}
