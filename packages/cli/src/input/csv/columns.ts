// Finds the column that an option names.

/** The column of this name, or else the only one that differs just in case or in what stands between its words. */
export function columnNamed(given: string, names: readonly string[]): string | undefined {
  if (names.includes(given)) return given;
  const near = names.filter((name) => plain(name) === plain(given));
  return near.length === 1 ? near[0] : undefined;
}

function plain(name: string): string {
  return name
    .normalize('NFC')
    .toLowerCase()
    .replaceAll(/[\s_-]/g, '');
}
