// @ts-check
// Vocabulary of frequent-messages.mjs. A shape says which properties of a value correspond to which fields of a protobuf message.

/**
 * @typedef {object} FieldOptions
 * @property {string} [from] name of the field, if it differs from that of the property
 * @property {Shape} [of] shape of a nested message
 * @property {'number' | 'name' | 'list'} [as] `number` for a 64-bit integer below 2^53, `name` for a string that many messages repeat, `list`
 *   for repeated bytes that are copied into one buffer
 * @property {'undefined' | 'omitted'} [absent] state of the property if the field is absent; the default makes the field mandatory
 * @property {true} [flat] mark of a nested message whose properties belong to the enclosing value
 *
 * @typedef {{ is: 'field' } & FieldOptions
 *   | { is: 'constant', value: string | number | boolean | readonly [] }
 *   | { is: 'rare' }
 *   | { is: 'of-batch' }
 *   | { is: 'inline', of: Shape }
 *   | { is: 'oneof', members: Record<string, Message> }} Property
 *
 * @typedef {Record<string, string | true>} Markers first fields of a message, each with a fixed value: `true`, or the name of an enum value
 * @typedef {{ is: 'message', properties: Record<string, Property>, markers: Markers, literal?: string }} Message
 * @typedef {Message | { is: 'variants', variants: Message[] } | { is: 'oneof', members: Record<string, Message> }} Shape
 */

/**
 * Returns the shape of an object.
 * @type {(properties: Record<string, Property>, markers?: Markers) => Message}
 */
export const message = (properties, markers = {}) => ({ is: 'message', properties, markers });

/**
 * Returns the shape of a string that stands for a whole message.
 * @type {(literal: string, markers: Markers) => Message}
 */
export const literal = (literal, markers) => ({ is: 'message', properties: {}, markers, literal });

/**
 * Returns the shape of a message with several forms. A decoder tries them in order, so the most frequent one comes first.
 * @type {(...variants: Message[]) => Shape}
 */
export const variants = (...variants) => ({ is: 'variants', variants });

/**
 * Returns a shape or property that is one of the given members of a oneof. Their first constants must tell them apart.
 * @type {(members: Record<string, Message>) => Shape & Property}
 */
export const oneof = (members) => ({ is: 'oneof', members });

/** @type {(options?: FieldOptions) => Property} */
export const field = (options) => ({ is: 'field', ...options });

/**
 * Returns a property that is not sent. A value with anything else in this property is not frequent.
 * @type {(value: string | number | boolean | readonly []) => Property}
 */
export const constant = (value) => ({ is: 'constant', value });

/**
 * Returns a property whose fields are the last ones of the enclosing message.
 * @type {(of: Shape) => Property}
 */
export const inline = (of) => ({ is: 'inline', of });

/**
 * Returns a mandatory nested message that has no object of its own: its properties are those of the enclosing value.
 * @type {(properties: Record<string, Property>) => Property}
 */
export const flat = (properties) => field({ of: message(properties), flat: true });

/**
 * Property that a frequent value lacks.
 * @type {Property}
 */
export const rare = { is: 'rare' };

/**
 * Property of a request that the enclosing batch carries.
 * @type {Property}
 */
export const ofBatch = { is: 'of-batch' };
