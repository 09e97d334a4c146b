import { incrementResultFromWire, incrementResultToWire } from './record-increment';

it.each([
  ['written', 'written'],
  ['retry', 'locked'],
  ['declined', 'declined'],
] as const)('the outcome %s of an increment travels as %s, which released programs know', (outcome, onWire) => {
  expect(incrementResultToWire({ outcome, value: undefined })).toEqual({ outcome: onWire });
  expect(incrementResultFromWire({ outcome: onWire })).toEqual({ outcome, value: undefined });
});
