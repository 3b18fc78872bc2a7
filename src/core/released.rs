//! The names that released versions had. New code uses the items that these point to.
//!
//! Each module here is re-exported, hidden, by the module that had the names.

pub mod root {
    pub mod history {
        pub use crate::staleness;
        pub use crate::workload::OpKind;
    }
}

pub mod measure {
    pub use crate::measure::models::{scene, wars};
}

pub mod wars {
    pub use crate::measure::models::wars::simulate as play;
}

pub mod tally {
    pub use crate::measure::tally::DurationStats as Spread;
}

pub mod network {
    pub use crate::network::EndpointSet as EndSet;
}

pub mod node {
    pub use crate::node::shared as commons;
}

pub mod shared {
    pub use crate::node::shared::Shared as Commons;
}

pub mod outputs {
    pub use crate::node::outputs::{BackgroundTimer as Wake, RequestHeader as Asked};
}

pub mod slots {
    pub use crate::node::request::slots::INCARNATIONS_MAX as LIVES_MAX;
}

pub mod protocol {
    pub use crate::protocol::{coverage as marks, node_event as note};
}

pub mod config {
    pub use crate::protocol::config::{QuorumSettings as Profile, QuorumSettingsId as ProfileId};
}

pub mod coverage {
    pub use crate::protocol::coverage::{Coverage as Marks, CoveragePoint as Mark};
}

pub mod node_event {
    pub use crate::protocol::node_event::NodeEvent as Note;
}

pub mod siblings {
    pub use crate::version::siblings::ClockScope as Whole;
}

#[doc(hidden)]
impl crate::cluster::Simulation<'_> {
    pub fn play(&mut self) {
        self.simulate();
    }

    pub fn commons(&mut self) -> &mut crate::node::shared::Shared {
        self.shared()
    }
}

#[doc(hidden)]
impl crate::node::shared::Shared {
    pub fn luck(&self, op: crate::kernel::ids::OpId) -> u64 {
        self.draw_key(op)
    }
}

#[doc(hidden)]
impl crate::cluster::config::RunConfig {
    pub fn slow_read(&self, percentile: f64, messages: u32) -> crate::kernel::time::Span {
        self.slow_read_of(&self.groups, percentile, messages)
    }
}

pub mod notices {
    use std::collections::BTreeMap;

    use crate::cluster::notice::{HasNotices, Notice, NoticeKind};

    /// The kind that each notice was given where it was made. Released types hold notices as lists of texts, so the kinds
    /// travel beside those lists.
    #[derive(Clone, PartialEq, Eq, Debug, Default)]
    #[non_exhaustive]
    pub struct NoticeKinds(BTreeMap<String, NoticeKind>);

    impl NoticeKinds {
        /// Records the kind of a notice, and returns the notice.
        pub fn tag(&mut self, kind: NoticeKind, notice: String) -> String {
            if kind != NoticeKind::Other {
                self.0.insert(notice.clone(), kind);
            }
            notice
        }

        /// The kind of a notice.
        pub fn of(&self, notice: &str) -> NoticeKind {
            self.0.get(notice).copied().unwrap_or(NoticeKind::Other)
        }

        /// The notices whose kind is not [`NoticeKind::Other`].
        pub fn iter(&self) -> impl Iterator<Item = (&str, NoticeKind)> {
            self.0.iter().map(|(notice, kind)| (notice.as_str(), *kind))
        }
    }

    /// Implements `HasNotices` for types with the fields `notices` and `notice_kinds`.
    #[doc(hidden)]
    #[macro_export]
    macro_rules! has_notices {
        ($($type:ty),+) => { $(
            impl HasNotices for $type {
                fn typed_notices(&self) -> Vec<Notice> {
                    self.typed(&self.notices)
                }
                fn typed(&self, texts: &[String]) -> Vec<Notice> {
                    texts.iter().map(|text| Notice::new(self.notice_kinds.of(text), text.clone())).collect()
                }
                fn add_notices(&mut self, notices: impl IntoIterator<Item = Notice>) {
                    let texts = self.texts_for_part(notices);
                    self.notices.extend(texts);
                }
                fn texts_for_part(&mut self, notices: impl IntoIterator<Item = Notice>) -> Vec<String> {
                    notices.into_iter().map(|notice| self.notice_kinds.tag(notice.kind, notice.text)).collect()
                }
            }
        )+ };
    }

    has_notices!(crate::cluster::outcome::RunEnd);
}
