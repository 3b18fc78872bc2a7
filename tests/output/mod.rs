//! Figures, pages, diagrams and exports.

mod advice_figures;
mod diagrams;
mod exports;
pub mod page;
mod plot;
