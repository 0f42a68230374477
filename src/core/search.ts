/** The test of a search: one of the texts has this part, in any case. Without a part, all texts pass. */
export function searchFor(part = ''): (...texts: readonly (string | undefined)[]) => boolean {
  const wanted = part.toLowerCase();
  return (...texts) => wanted === '' || texts.some((text) => text?.toLowerCase().includes(wanted) === true);
}
