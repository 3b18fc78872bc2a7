// Words that all views use.

export const AND = new Intl.ListFormat("en-GB");
export const seconds = (ms) => `${Number((ms / 1000).toFixed(3))} s`;
export const counted = (count, one, many = `${one}s`) => `${count} ${count === 1 ? one : many}`;
