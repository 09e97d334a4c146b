import { parseRecord, stringifyValue } from './record-json';

const read = (json: string): string => stringifyValue(parseRecord(`{"v":${json}}`)['v']);

it.each([
  '2030-01-31T12:00:00+00:00',
  '2030-01-31 20:00:00.000000+08:00',
  '2030-01-31T12:00:00.000000000Z',
  '2030-01-31T12:00Z',
  '2030-01-31T13:00+01:00[Europe/Paris]',
  '2030-01-31T12:00Z[UTC]',
  '2030-01-31T07:00:00-0500',
  '2030-01-31 13:00:00+01',
])('the time %s is read', (text) => {
  expect(read(`{"$date":"${text}"}`)).toBe('{"$date":"2030-01-31T12:00:00.000Z"}');
});

it.each(['+/8=', '+/8', '-_8=', '-_8', '+/8=\\n', '+\\/8\\u003d'])('the base64 %s is read', (text) => {
  expect(read(`{"$bytes":"${text}"}`)).toBe('{"$bytes":"+/8="}');
});

it.each([
  ['1e+21', '1e+21'],
  ['1.0E10', '10000000000'],
  ['1e-07', '1e-7'],
  ['4.9E-324', '5e-324'],
  ['0E-18', '0'],
  ['-0.0', '-0'],
  ['0.10000000000000001', '0.1'],
  ['19.990000000000000000', '19.99'],
  ['"\\ud83d\\ude00\\u003c NaN 1e999"', '"😀< NaN 1e999"'],
  ['{"\\u0024date":"0001-01-01T00:00:00Z"}', '{"$date":"0001-01-01T00:00:00.000Z"}'],
])('the value %s is read as %s', (json, stored) => {
  expect(read(json)).toBe(stored);
});

it.each([
  ['{"$date":"2030-01-31T12:00:00.123456+00:00"}', 'below a millisecond'],
  ['{"$date":"2030-01-31T12:00:00.000000001Z"}', 'below a millisecond'],
  ['{"$date":"2030-01-31T12:00:00.123456"}', 'no time zone'],
  ['{"$date":"2030-01-31T12:00[Europe/Paris]"}', 'no time zone'],
  ['{"$date":"2030-01-31"}', 'only a day'],
  ['{"$date":"2030-01-31T23:59:60Z"}', 'no valid $date'],
  ['{"$date":1896091200.5}', 'no valid $date'],
  ['{"$bytes":"+_8="}', 'no valid $bytes'],
  ['{"$bytes":"AQ="}', 'no valid $bytes'],
  ['{"$bytes":"b\'AQI=\'"}', 'no valid $bytes'],
  ['NaN', 'JSON has no NaN'],
  ['["\\"NaN",-Infinity]', 'JSON has no Infinity'],
  ['1e400', 'range of a double'],
  ['1e-400', 'range of a double'],
  ['9007199254740993', '$bigint'],
  ['9007199254740993.0', 'more digits than a double'],
  ['9.007199254740993E15', 'more digits than a double'],
  ['3.14159265358979323846', 'more digits than a double'],
])('the value %s is refused: %s', (json, problem) => {
  expect(() => read(json)).toThrow(problem);
});

it.each([
  '{"$gt":{"$date":"2027-01-01T00:00:00.123456Z"}}',
  '{"$gt":9007199254740993}',
  '{"$bigint":1152921504606846976}',
  '[{"other":1},9007199254740993]',
])('the error for %s names the field, and no operator or neighbour', (json) => {
  expect(() => read(json)).toThrow('the field "v"');
});
