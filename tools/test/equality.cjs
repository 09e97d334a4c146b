'use strict';
/** Returns the class and the text of a value of `Temporal`; undefined for any other value. */
function temporalText(value) {
  const tag = typeof value === 'object' ? value?.[Symbol.toStringTag] : undefined;
  return typeof tag === 'string' && tag.startsWith('Temporal.') ? `${tag} ${value.toString()}` : undefined;
}

expect.addEqualityTesters([
  // Jest's own comparison of each byte takes about 4 ms for each kilobyte.
  (a, b) => (Buffer.isBuffer(a) && Buffer.isBuffer(b) ? a.equals(b) : undefined),
  // Such values have no fields, so Jest would find any two days equal.
  (a, b) =>
    temporalText(a) === undefined || temporalText(b) === undefined ? undefined : temporalText(a) === temporalText(b),
]);
