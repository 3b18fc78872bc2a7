//! Each command, as its users meet it.

mod advice;
mod check;
mod check_plan;
mod choose;
mod command_line;
mod compare;
mod completions;
mod drills;
mod examples;
mod first_lines;
mod fit;
mod front_door;
mod gates;
mod harms;
mod import;
mod nines;
mod predict;
mod received;
mod recipes;
mod replay;
mod screens;
mod shrink;
mod signals;
mod sure;
mod sweep;
mod trace;
