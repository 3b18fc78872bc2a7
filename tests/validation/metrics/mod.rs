//! Walks the table of metrics: each row has an exact case, and stays as it is under edits that nobody notices.

mod before;
mod exact;
mod recount;
mod unmoved;
