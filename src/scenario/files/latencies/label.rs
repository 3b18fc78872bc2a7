//! Parses the label with which the user supplies information that a latency file lacks.

use super::MeasurementSetup;
use super::keywords::{normalize_level, parse_op_kind};
use crate::kernel::time::Span;
use crate::scenario::input_error::InputError;
use crate::scenario::values::scalars::{parse_duration, parse_rate};
use crate::workload::OpKind;

/// The parsed `LABEL` in `--measured LABEL=FILE`.
#[derive(Clone, Debug, Default)]
pub struct Label {
    pub(super) kind: Option<OpKind>,
    pub(super) client: Option<String>,
    pub(super) tag: Option<String>,
    pub(super) column: Option<String>,
    pub(super) unit: Option<Span>,
    pub(super) setup: MeasurementSetup,
}

impl Label {
    /// Parses a comma-separated label such as `get,client:east`.
    ///
    /// # Errors
    /// Fails if a part of the label is invalid.
    pub fn parse(text: &str) -> Result<Label, InputError> {
        let mut label = Label::default();
        for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            match part.split_once(':').map(|(name, value)| (name, value.trim())) {
                Some(("client", name)) => label.client = Some(name.into()),
                Some(("tag", tag)) => label.tag = Some(tag.into()),
                Some(("column", name)) => label.column = Some(name.into()),
                Some(("unit", name)) => {
                    label.unit = Some(parse_duration(&format!("1{name}")).map_err(|_| invalid_label(part))?)
                }
                Some(("level", name)) => {
                    label.setup.level = Some(normalize_level(name).ok_or_else(|| invalid_label(part))?)
                }
                Some(("write-level", name)) => {
                    label.setup.write_level = Some(normalize_level(name).ok_or_else(|| invalid_label(part))?)
                }
                Some(("rate", rate)) => {
                    let rate = if rate.parse::<f64>().is_ok() { format!("{rate}/s") } else { rate.into() };
                    parse_rate(&rate).map_err(|_| invalid_label(part))?;
                    label.setup.rate = Some(rate);
                }
                _ => label.kind = Some(parse_op_kind(part).ok_or_else(|| invalid_label(part))?),
            }
        }
        Ok(label)
    }
}

fn invalid_label(part: &str) -> InputError {
    InputError::new(format!("invalid label {part:?}")).allowed(
        "get, put, update, delete, level:one, write-level:all, rate:5000/s, client:NAME, tag:TAG, column:NAME or \
         unit:us",
    )
}
