//! Walks the table of metrics: each row has exact cases, agrees in parts and wholes, and stays as it is under edits
//! that nobody notices.

mod before;
mod exact;
mod parts;
mod recount;
mod unmoved;
