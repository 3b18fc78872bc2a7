//! Wraps text to a number of terminal columns.

use textwrap::core::Word;
use textwrap::wrap_algorithms::wrap_first_fit;

/// Joins `words` into lines, of which there is at least one. A word may contain spaces, and is never broken. `widths`
/// are those of the first line and of the others. Styles take no room.
pub(super) fn wrap_words(words: &[&str], widths: [usize; 2]) -> Vec<String> {
    let words: Vec<Word<'_>> = words.iter().map(|word| Word { whitespace: " ", ..Word::from(word) }).collect();
    let lines = wrap_first_fit(&words, &widths.map(|width| width as f64));
    lines.iter().map(|line| line.iter().map(|word| word.word).collect::<Vec<_>>().join(" ")).collect()
}
