//! Rewrites the text of a scenario with some fields changed. Comments are lost, and short forms are expanded.

use std::path::Path;

use crate::display::pretty_print;
use crate::errors::Errors;
use crate::generate::edit::rename_files;
use crate::shorthand::{aliases, normalize, short_forms};
use crate::source::{Source, new_errors};
use crate::syntax::json::{self, Origin};
use crate::{apply_override, parse_override_value, schema};

/// Applies overrides to a scenario's text. If `folder` is given, data file paths are resolved against it.
///
/// # Errors
/// Fails if the text is not valid JSON or an override has an invalid path.
pub fn rewrite_with_overrides(
    source: &dyn Source,
    overrides: &[(String, String)],
    folder: Option<&Path>,
) -> Result<String, Errors> {
    let mut errors = new_errors(source);
    if !errors.is_empty() {
        return Err(errors);
    }
    let Some(mut tree) = json::parse(source.text(), source.comments(), &mut errors) else { return Err(errors) };
    let schema = schema();
    normalize::normalize_tree(&mut tree, &schema);
    for (path, value) in overrides {
        let origin = Origin::Command(format!("{path}={value}").into());
        let (field, value) = aliases::resolve(path, parse_override_value(value, &origin), &tree, &schema);
        let field = short_forms::target_path(&value, &field, &tree, &schema);
        if let Err(message) = apply_override(&mut tree, &field, value, source, &schema) {
            errors.error_at(path.clone(), &origin, message);
            return Err(errors);
        }
    }
    let mut tree = tree.to_json();
    folder.inspect(|folder| rename_files(&mut tree, &mut |file| folder.join(file).to_string_lossy().into()));
    Ok(pretty_print::format_pretty(&tree))
}

/// Renames the data files in a scenario text that this program generated.
pub fn with_files_renamed(json: &str, mut rename: impl FnMut(&str) -> String) -> String {
    let mut tree = serde_json::from_str(json).expect("the program writes JSON");
    rename_files(&mut tree, &mut rename);
    pretty_print::format_pretty(&tree)
}
