/**
 * Makes `instanceof` of a public class accept the objects of every copy of the package. A bundler may give one program several copies.
 * Subclasses keep the usual rule, unless they are shared too.
 * @param name name under which all releases know the class
 */
export function shareClass(type: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`synod.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: typeof type, value: unknown): boolean {
      return this === type ? mark in Object(value) : Function.prototype[Symbol.hasInstance].call(this, value);
    },
  });
}
