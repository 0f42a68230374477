/** W3C Baggage: `name=value` pairs with commas between, in printable ASCII. */
export const baggagePattern = /^[\w!#$%&'*+.^`|~-]+ *=[ -~]*$/;
/** Baggage goes with every attempt of its task. */
export const maxBaggageLength = 1024;

/** The members of W3C Baggage, without their properties. */
export function baggageOf(text: string): readonly (readonly [name: string, value: string])[] {
  return text.split(',').flatMap((member) => {
    const [, name, value = ''] = /^\s*([^\s=;]+)\s*=([^;]*)/.exec(member) ?? [];
    return name === undefined ? [] : [[name, decoded(value.trim())] as const];
  });
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
