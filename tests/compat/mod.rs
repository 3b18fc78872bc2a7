//! Tests backward compatibility with programs and files written for released versions.

mod api_shape;
mod distributions;
mod key_histories;
mod large_contexts;
mod messages;
mod old_paths;
mod old_scenarios;
mod stored;
mod summaries;
mod upgrades;
