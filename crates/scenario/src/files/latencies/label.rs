//! Parses the label with which the user supplies information that a latency file lacks.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::InputError;

use super::MeasurementSetup;
use super::keywords::{normalize_level, parse_op_kind};
use crate::values::scalars::{parse_duration, parse_rate};

pub(super) const REPEAT_FILE_HINT: &str = "to use both, pass the file twice, once with each label";

/// The parsed `LABEL` in `--measured LABEL=FILE`.
#[derive(Clone, Debug, Default)]
pub struct Label {
    pub(super) kind: Option<OpKind>,
    pub(super) client: Option<String>,
    pub(super) tags: Vec<String>,
    pub(super) column: Option<String>,
    pub(super) unit: Option<Span>,
    pub(super) setup: MeasurementSetup,
}

impl Label {
    /// Parses a comma-separated label such as `get,client:east`.
    ///
    /// # Errors
    /// Fails if a part of the label is invalid, or contradicts another.
    pub fn parse(text: &str) -> Result<Label, InputError> {
        let mut label = Label::default();
        for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            let invalid = || invalid_label(part);
            match part.split_once(':').map(|(name, value)| (name, value.trim())) {
                Some(("client", name)) => set_once(&mut label.client, name.into(), part)?,
                Some(("tag", tag)) => label.tags.push(tag.into()),
                Some(("column", name)) => set_once(&mut label.column, name.into(), part)?,
                Some(("unit", name)) => {
                    set_once(&mut label.unit, parse_duration(&format!("1{name}")).map_err(|_| invalid())?, part)?;
                }
                Some(("level", name)) => {
                    set_once(&mut label.setup.level, normalize_level(name).ok_or_else(invalid)?, part)?;
                }
                Some(("write-level", name)) => {
                    set_once(&mut label.setup.write_level, normalize_level(name).ok_or_else(invalid)?, part)?;
                }
                Some(("rate", rate)) => {
                    let rate = if rate.parse::<f64>().is_ok() { format!("{rate}/s") } else { rate.into() };
                    parse_rate(&rate).map_err(|_| invalid())?;
                    set_once(&mut label.setup.rate, rate, part)?;
                }
                _ => set_once(&mut label.kind, parse_op_kind(part).ok_or_else(invalid)?, part)?,
            }
        }
        Ok(label)
    }

    /// Returns the tag that selects an operation in a load generator's output, where only one is allowed.
    pub(super) fn tag(&self) -> Option<&str> {
        self.tags.first().map(String::as_str)
    }
}

fn set_once<T: PartialEq>(field: &mut Option<T>, value: T, part: &str) -> Result<(), InputError> {
    if field.as_ref().is_some_and(|earlier| *earlier != value) {
        let error = InputError::new(format!("label {part:?} contradicts an earlier part of the label"));
        return Err(error.hint(REPEAT_FILE_HINT));
    }
    *field = Some(value);
    Ok(())
}

fn invalid_label(part: &str) -> InputError {
    InputError::new(format!("invalid label {part:?}")).allowed(
        "get, put, update, delete, level:one, write-level:all, rate:5000/s, client:NAME, tag:TAG, column:NAME or \
         unit:us",
    )
}
