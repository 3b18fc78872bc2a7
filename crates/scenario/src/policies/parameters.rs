//! Typed access to the parameters of a policy, for its constructor.

use core::time::Duration;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::suggestion;

use crate::decode::Decode;
use crate::errors::Errors;
use crate::spec::{Map, Scalar};

/// The parameters that a scenario passes to a policy: `{"policy:NAME": {"weight": 0.5}}`.
///
/// Each getter takes a default for a missing parameter. A value of the wrong type, or a parameter that the constructor
/// does not read, is reported as an error in the scenario.
#[derive(Debug)]
pub struct Parameters {
    values: Map<Scalar>,
    read_names: Vec<String>,
    /// The errors so far, as the parameter's name and a message.
    problems: Vec<(String, String)>,
}

impl Parameters {
    /// Reads a number, which may be negative or a percentage.
    pub fn number(&mut self, name: &str, default: f64) -> f64 {
        let literal =
            self.values.get(name).and_then(|value| if let Scalar::Number(text) = value { Some(text) } else { None });
        match literal.and_then(|text| text.parse::<f64>().ok()).filter(|number| number.is_finite()) {
            Some(number) => {
                self.read_names.push(name.into());
                number
            }
            None => self.get(name).unwrap_or(default),
        }
    }

    /// Reads a non-negative integer.
    pub fn count(&mut self, name: &str, default: u32) -> u32 {
        self.get(name).unwrap_or(default)
    }

    /// Reads a duration with its unit, such as `"50ms"`.
    pub fn duration(&mut self, name: &str, default: Duration) -> Duration {
        self.get(name).map_or(default, |span: Span| Duration::from_nanos(span.0))
    }

    /// Reads `true` or `false`.
    pub fn flag(&mut self, name: &str, default: bool) -> bool {
        self.get(name).unwrap_or(default)
    }

    /// Reads a string.
    pub fn text(&mut self, name: &str, default: &str) -> String {
        self.get(name).unwrap_or_else(|| default.into())
    }

    /// Returns all parameters as a JSON object, for a constructor that validates them itself.
    pub fn json(&mut self) -> String {
        self.read_names.extend(self.values.names().map(String::from));
        self.values.encode().to_string()
    }

    /// Reports a parameter as an error in the scenario, with a reason such as "must be at most 1".
    pub fn reject(&mut self, name: &str, reason: &str) {
        self.problems.push((name.into(), reason.into()));
    }

    pub(super) fn new(given: &Map<Scalar>) -> Parameters {
        Parameters { values: given.clone(), read_names: Vec::new(), problems: Vec::new() }
    }

    fn get<T: Decode>(&mut self, name: &str) -> Option<T> {
        self.read_names.push(name.into());
        let mut cx = Errors::default();
        let value = T::decode(&self.values.get(name)?.encode_node(), &mut cx);
        for problem in cx.problems() {
            self.reject(name, &problem.message);
        }
        value
    }

    /// Returns all errors, including one for each unread parameter. Call this after the constructor has run.
    pub(super) fn problems(mut self) -> Vec<(String, String)> {
        for name in self.values.names().filter(|name| self.read_names.iter().all(|read| read != name)) {
            let hint = suggestion(name, self.read_names.iter().map(String::as_str));
            self.problems.push((name.into(), format!("unknown parameter{hint}")));
        }
        self.problems
    }
}
