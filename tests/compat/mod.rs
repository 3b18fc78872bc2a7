//! Tests backward compatibility with programs and files written for released versions.

mod large_contexts;
mod messages;
mod old_scenarios;
mod root_names;
mod stored;
mod summaries;
mod upgrades;
