// Which of the files beside a scenario it needs, and which of those come with the page.
/* global DATA */

const SHIPPED = Object.assign({}, ...DATA.examples.map(({ files }) => files));

const filtered = (files, isKept) => Object.fromEntries(Object.entries(files).filter(([name, bytes]) => isKept(name, bytes)));

/** The files that a text names, itself or through its bases. */
function needed(text, files) {
  const found = {};
  for (const texts = [text]; texts.length > 0;) {
    const naming = texts.pop();
    const named = filtered(files, (name) => !Object.hasOwn(found, name) && naming.includes(name));
    Object.assign(found, named);
    texts.push(...Object.values(filtered(named, (name) => /\.jsonc?$/i.test(name))));
  }
  return found;
}

/** The examples' data files that a text names. Every page has them, so a link need not. */
export const shippedFiles = (text) => needed(text, SHIPPED);

/** The names of the user's own files that a text needs. */
export const openedFiles = (text, files) => Object.keys(filtered(needed(text, files), (name, bytes) => SHIPPED[name] !== bytes));
