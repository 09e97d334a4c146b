// @ts-check
'use strict';
// Moves the wall clock of the process that loads this file by `CLOCK_SHIFT_MS`.

const shiftMs = Number(process.env['CLOCK_SHIFT_MS']);
const realNow = Date.now;
const now = () => realNow() + shiftMs;

Date.now = now;
globalThis.Date = new Proxy(Date, {
  construct: (target, parts, newTarget) =>
    /** @type {Date} */ (Reflect.construct(target, parts.length === 0 ? [now()] : parts, newTarget)),
});
