//! The parts of a run's time that the table of outcomes tells apart.

use crate::check::expectation::Narrow;
use crate::encoding::keyed;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Window {
    Whole,
    Before,
    During,
    After,
    /// `During` and `After` together. Only the key `phases` of a summary has it.
    FromFault,
}

keyed!(Window, [Window::Whole, Window::Before, Window::During, Window::After], Window::key);

impl Window {
    pub const PHASES: [Window; 3] = [Window::Before, Window::During, Window::After];

    pub const fn key(self) -> &'static str {
        match self {
            Window::Whole => "all",
            Window::Before => "before",
            Window::During => "during",
            Window::After => "after",
            Window::FromFault => "from_fault",
        }
    }

    /// How a query names this window and these clients.
    pub fn narrow(self, clients: &str) -> Narrow {
        let window = if self != Window::Whole { Some(self.key().into()) } else { None };
        let client = if clients != super::ALL_CLIENTS { Some(clients.into()) } else { None };
        Narrow { window, client, ..Narrow::default() }
    }
}
