import { settingsChangeOf } from './store-admin';

it('a setting that a number would round is refused', () => {
  expect(() => settingsChangeOf({ splitBytes: '9007199254740993' })).toThrow('split_bytes is 9007199254740993');
});
