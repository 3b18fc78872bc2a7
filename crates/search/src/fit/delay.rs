//! The delays that a fit may adjust.

use std::fmt;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::spec::{DistSpec, Spec};

/// Identifies a network or storage delay in a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Delay {
    WithinRegion,
    WithinRack,
    BetweenRegions,
    Client,
    /// The entry of `network.links` with this index.
    Link(usize),
    Read,
    Write,
}

const PATHS: [(&str, Delay); 6] = [
    ("network.within_region", Delay::WithinRegion),
    ("network.within_rack", Delay::WithinRack),
    ("network.between_regions", Delay::BetweenRegions),
    ("network.client", Delay::Client),
    ("cluster.storage.read", Delay::Read),
    ("cluster.storage.write", Delay::Write),
];

/// Names that select several delays.
const GROUPS: [&str; 2] = ["network", "storage"];

impl Delay {
    /// Returns the names that [`Delay::resolve`] accepts in every scenario.
    pub fn names() -> impl Iterator<Item = &'static str> {
        GROUPS.into_iter().chain(PATHS.map(|(path, _)| path))
    }

    /// Returns the delays common to all scenarios, followed by the link delays in `spec`.
    pub(super) fn all_in(spec: &Spec) -> impl Iterator<Item = Delay> {
        let links = spec.network.links.iter().enumerate().filter(|(_, link)| link.delay.is_some());
        PATHS.iter().map(|(_, delay)| *delay).chain(links.map(|(index, _)| Delay::Link(index)))
    }

    /// Resolves a path or a group name to its delays.
    ///
    /// # Errors
    /// Fails if the scenario has no such delay.
    pub fn resolve(name: &str, spec: &Spec) -> Result<Vec<Delay>, InputError> {
        let network = &spec.network;
        let delays: Vec<Delay> = Delay::all_in(spec).collect();
        match delays.iter().find(|delay| delay.to_string() == name) {
            Some(Delay::BetweenRegions) if network.round_trips.is_some() => {
                Err(InputError::new(format!("cannot fit {name} because network.round_trips defines these delays")))
            }
            Some(delay) => Ok(vec![*delay]),
            None if name == "storage" => Ok(vec![Delay::Read, Delay::Write]),
            None if name == "network" => {
                let is_between_nodes = |delay: &Delay| !delay.is_storage() && *delay != Delay::Client;
                Ok(delays
                    .into_iter()
                    .filter(|delay| is_between_nodes(delay) && delay.configured(spec).is_some())
                    .collect())
            }
            None => {
                let paths: Vec<String> = delays.iter().map(Delay::to_string).collect();
                let known = GROUPS.into_iter().chain(paths.iter().map(String::as_str));
                Err(InputError::new(format!("{name:?} is not a delay that can be fitted")).suggest(name, known))
            }
        }
    }

    /// Returns whether this delay is a storage service time.
    pub(crate) fn is_storage(self) -> bool {
        matches!(self, Delay::Read | Delay::Write)
    }

    fn configured(self, spec: &Spec) -> Option<&DistSpec<Span>> {
        let network = &spec.network;
        match self {
            Delay::WithinRegion => Some(&network.within_region),
            Delay::WithinRack => network.within_rack.as_ref(),
            Delay::BetweenRegions => network.between_regions.as_ref(),
            Delay::Client => network.client.as_ref(),
            Delay::Link(index) => network.links[index].delay.as_ref(),
            Delay::Read => Some(&spec.cluster.storage.read),
            Delay::Write => Some(&spec.cluster.storage.write),
        }
    }

    /// Returns this delay's distribution in `spec`, or `network.within_region` if it is not set.
    pub(super) fn get(self, spec: &Spec) -> &DistSpec<Span> {
        self.configured(spec).unwrap_or(&spec.network.within_region)
    }

    pub(super) fn set(self, spec: &mut Spec, value: DistSpec<Span>) {
        let network = &mut spec.network;
        match self {
            Delay::WithinRegion => network.within_region = value,
            Delay::WithinRack => network.within_rack = Some(value),
            Delay::BetweenRegions => network.between_regions = Some(value),
            Delay::Client => network.client = Some(value),
            Delay::Link(index) => network.links[index].delay = Some(value),
            Delay::Read => spec.cluster.storage.read = value,
            Delay::Write => spec.cluster.storage.write = value,
        }
    }
}

/// Formats the delay as its path in a scenario.
impl fmt::Display for Delay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Delay::Link(index) => write!(f, "network.links.{index}.delay"),
            _ => f.write_str(PATHS.iter().find(|(_, delay)| delay == self).map_or("", |(path, _)| path)),
        }
    }
}
