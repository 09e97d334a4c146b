import * as z from 'zod';

export const ZONE_NAME = /^[\w.-]{1,63}$/;
export const ZONE_WANTED = 'a name of 1 to 63 letters, digits, dots, hyphens or underscores';

/** Returns the setting `--zone` of a service. */
export function zoneSetting(description: string): z.ZodOptional<z.ZodString> {
  const error = `${ZONE_WANTED} is wanted`;
  return z.string({ error }).regex(ZONE_NAME, error).optional().describe(description);
}
