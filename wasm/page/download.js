/** Lets the browser save a text or bytes. */
export function save(name, content) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}

/** Saves a scenario as a file that the program runs, with the data files of examples that it needs. */
export function download({ name, text }, files = {}) {
  save(fileName(name, text), text);
  for (const [file, bytes] of Object.entries(files)) save(file, Uint8Array.from(bytes, (byte) => byte.charCodeAt(0)));
}

/** The editor allows comments, which the program reads only from a `.jsonc` file. */
export function fileName(name, text) {
  try {
    JSON.parse(text);
    return `${name}.json`;
  } catch {
    return `${name}.jsonc`;
  }
}
