//! Results in a directory: opening, showing, copying and comparing them.

use std::path::PathBuf;

use pyo3::prelude::*;

use dynamo_sim::{CompareOptions, Destination, Existing, Results, parse};

use crate::error::detached;

/// The columns of a screen. A notebook has no terminal to ask.
pub const WIDTH: usize = 100;

/// Verifies the files. Returns whether they are those of a sweep, and their summary in the current format.
#[pyfunction]
pub fn opened(py: Python<'_>, directory: PathBuf) -> PyResult<(bool, Vec<u8>)> {
    detached(py, || {
        let results = Results::open_lazily(&directory)?;
        // People delete the large files that they do not need, such as a history.
        for name in results.file_names().filter(|name| directory.join(name).exists()) {
            results.reader(name)?;
        }
        Ok((results.is_sweep(), results.summary_json()?))
    })
}

/// What the command line prints of the results.
#[pyfunction]
pub fn screen(py: Python<'_>, directory: PathBuf) -> PyResult<String> {
    detached(py, || Ok(Results::open_lazily(directory)?.text(WIDTH)))
}

/// Copies the results into another directory.
#[pyfunction]
pub fn save(py: Python<'_>, directory: PathBuf, to: PathBuf, force: bool) -> PyResult<()> {
    let existing = if force { Existing::Overwrite } else { Existing::Refuse };
    detached(py, || Results::open_lazily(directory)?.save(Destination::new(to).existing(existing)))
}

/// A directory, and whether it is a temporary one, whose name would tell a reader nothing.
#[derive(FromPyObject)]
pub struct Side(String, bool);

/// What `dynamo-sim compare` prints as JSON, text, Markdown and JUnit.
#[pyfunction]
pub fn compare(py: Python<'_>, old: Side, new: Side, tolerance: Option<&str>) -> PyResult<[String; 4]> {
    let (Side(old, is_old_temporary), Side(new, is_new_temporary)) = (old, new);
    detached(py, || {
        let mut options = CompareOptions::default();
        options.tolerance = tolerance.map_or(Ok(options.tolerance), parse::share)?;
        let changes = Results::open(&old)?.compare_with(&Results::open(&new)?, &options)?;
        let mut named = changes.clone();
        if is_old_temporary {
            named.old = "old".into();
        }
        if is_new_temporary {
            named.new = "new".into();
            for command in named.rows.iter_mut().filter_map(|row| row.replay.as_mut()) {
                *command = command.replace(&new, "new");
            }
            if named.rows.iter().any(|row| row.replay.is_some()) {
                named.notes.push("to replay a run, first call `save(\"new\")` on the new results".into());
            }
        }
        // The reports on a directory of new results are those of the command line, byte for byte.
        let reported = if is_new_temporary { &named } else { &changes };
        Ok([reported.json(), named.details(WIDTH), reported.markdown(), reported.junit()])
    })
}
