//! Tests of behaviour that all commands share: exit statuses, signals, suites and use in CI.

mod batch_recipes;
pub mod ci_reports;
pub mod ci_workflow;
mod common_mistakes;
mod escaping;
mod exit_status_and_streams;
mod help;
mod output_kinds;
#[cfg(unix)]
mod replaced_files;
mod signals;
mod suite_failures;
mod suites;
#[cfg(target_os = "linux")]
mod system_faults;
mod windows_shells;
