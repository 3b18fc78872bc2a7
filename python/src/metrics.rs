//! Adapts Python functions to [`UserMetric`]. A run holds the GIL only while its function is called.

use std::path::Path;
use std::sync::Arc;

use dynamo_sim::{Error, UserMetric, UserValue};
use pyo3::prelude::*;

/// Mirrors `_metrics.Metric`.
pub struct PythonMetric {
    name: String,
    code: String,
    better: Option<String>,
    object: Arc<Py<PyAny>>,
}

impl<'py> FromPyObject<'_, 'py> for PythonMetric {
    type Error = PyErr;

    fn extract(object: Borrowed<'_, 'py, PyAny>) -> PyResult<PythonMetric> {
        Ok(PythonMetric {
            name: object.getattr("name")?.extract()?,
            code: object.getattr("code")?.extract()?,
            better: object.getattr("better")?.extract()?,
            object: Arc::new(object.to_owned().unbind()),
        })
    }
}

impl PythonMetric {
    pub fn to_user_metric(&self) -> Result<UserMetric, Error> {
        let object = Arc::clone(&self.object);
        let metric = UserMetric::fallible(&self.name, &self.code, move |operations| {
            let table = operations.csv();
            Python::attach(|py| {
                let returned = object.call_method1(py, "evaluate", (table,)).and_then(|value| value.extract(py));
                match returned.map_err(|error: PyErr| error.value(py).to_string())? {
                    (Some(numerator), Some(denominator)) => Ok(UserValue::Ratio(numerator, denominator)),
                    (Some(number), None) => Ok(UserValue::Number(number)),
                    (None, _) => Ok(UserValue::Nothing),
                }
            })
        })?;
        Ok(match self.better.as_deref() {
            Some("lower") => metric.lower_is_better(),
            Some("higher") => metric.higher_is_better(),
            _ => metric,
        })
    }
}

/// Reads the file given to `--metrics`.
pub fn read(path: &Path) -> Result<Vec<UserMetric>, String> {
    let metrics: Vec<PythonMetric> = Python::attach(|py| {
        let helpers = py.import("dynamo_sim._metrics");
        let metrics = helpers.and_then(|helpers| helpers.call_method1("collected", (path,))?.extract());
        metrics.map_err(|error: PyErr| error.value(py).to_string())
    })?;
    metrics.iter().map(|metric| metric.to_user_metric().map_err(|error| error.to_string())).collect()
}
