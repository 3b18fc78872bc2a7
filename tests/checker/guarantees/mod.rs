//! The conditions of guarantees are written by hand, so they are tested from both sides: no run contradicts a guarantee,
//! and each threat does harm in some run.

mod conditions;
mod drawn;
mod every_field;
mod evidence;
mod search;
mod spellings;
mod witnesses;
