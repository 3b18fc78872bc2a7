//! The argument types passed to the methods of a Python policy. `_native.pyi` documents their fields.

use std::num::NonZeroUsize;

use pyo3::prelude::*;
use pyo3::types::{PyList, PyTuple};

/// Provides the virtual time, and random numbers derived from the run's seed.
#[pyclass(module = "dynamo_sim.policy")]
pub struct PolicyContext(pub(super) dynamo_sim::PolicyContext);

#[pymethods]
impl PolicyContext {
    #[getter]
    fn now(&self) -> f64 {
        self.0.now().as_secs_f64()
    }

    fn unit(&mut self) -> f64 {
        self.0.unit()
    }

    fn below(&mut self, bound: NonZeroUsize) -> usize {
        self.0.below(bound.get())
    }

    fn shuffle(&mut self, items: &Bound<'_, PyList>) -> PyResult<()> {
        let mut shuffled: Vec<_> = items.iter().collect();
        self.0.shuffle(&mut shuffled);
        shuffled.into_iter().enumerate().try_for_each(|(index, item)| items.set_item(index, item))
    }
}

/// A request for which a policy chooses the consistency level.
#[pyclass(frozen, get_all, generic, module = "dynamo_sim.policy")]
pub struct Request {
    pub op: &'static str,
    pub key: u32,
    pub session: u32,
    pub attempt: u32,
    pub among: Py<PyTuple>,
}

/// The outcome of a request, as seen by its client.
#[pyclass(frozen, get_all, generic, module = "dynamo_sim.policy")]
pub struct RequestResult {
    pub request: Py<Request>,
    pub level: Py<PyAny>,
    pub ok: bool,
    pub latency: f64,
}

/// A replica that a read may be sent to.
#[pyclass(frozen, module = "dynamo_sim.policy")]
pub struct Replica(pub(super) dynamo_sim::Replica);

#[pymethods]
impl Replica {
    #[getter]
    fn node(&self) -> usize {
        self.0.node.index()
    }

    #[getter]
    fn outstanding(&self) -> u32 {
        self.0.outstanding
    }

    fn __repr__(&self) -> String {
        format!("Replica(node={}, outstanding={})", self.node(), self.outstanding())
    }
}

/// The outcome of one read at one replica.
#[pyclass(frozen, get_all, module = "dynamo_sim.policy")]
pub struct Response {
    pub node: usize,
    pub latency: f64,
    pub load: Option<Py<Load>>,
    pub timed_out: bool,
}

/// The storage load that a replica reports.
#[pyclass(frozen, get_all, module = "dynamo_sim.policy")]
pub struct Load {
    pub queue_length: u32,
    pub service_time: f64,
}

/// The cluster on which a policy places the partitions.
#[pyclass(frozen, get_all, module = "dynamo_sim.policy")]
pub struct PlacementRequest {
    partitions: usize,
    n: usize,
    members: Py<PyList>,
    previous: Option<Py<PyList>>,
}

impl PlacementRequest {
    pub(super) fn new(py: Python<'_>, request: &dynamo_sim::PlacementRequest<'_>) -> PyResult<PlacementRequest> {
        let members = request.members.iter().map(|&dynamo_sim::Member { node, region, rack, capacity, .. }| Member {
            node: node.index(),
            region,
            rack,
            capacity,
        });
        let numbers = |list: &Vec<dynamo_sim::NodeId>| list.iter().map(|node| node.index()).collect::<Vec<_>>();
        let previous = request.previous.map(|lists| PyList::new(py, lists.iter().map(numbers))).transpose()?;
        Ok(PlacementRequest {
            partitions: request.partitions,
            n: request.n,
            members: PyList::new(py, members)?.unbind(),
            previous: previous.map(Bound::unbind),
        })
    }
}

/// A member of the cluster that stores data.
#[pyclass(frozen, get_all, module = "dynamo_sim.policy")]
pub struct Member {
    node: usize,
    region: u32,
    rack: u32,
    capacity: f64,
}

#[pymethods]
impl Member {
    fn __repr__(&self) -> String {
        format!("Member(node={})", self.node)
    }
}

/// A round of gossip or anti-entropy for which a policy chooses the peers.
#[pyclass(frozen, get_all, module = "dynamo_sim.policy")]
pub struct Round {
    own: Py<Peer>,
    number: u64,
    candidates: Py<PyList>,
}

impl Round {
    pub(super) fn new(py: Python<'_>, round: &dynamo_sim::Round<'_>) -> PyResult<Round> {
        let peer = |&dynamo_sim::Peer { node, region, rack, is_seed, is_suspected, .. }| Peer {
            node: node.index(),
            region,
            rack,
            is_seed,
            is_suspected,
        };
        let candidates = PyList::new(py, round.candidates.iter().map(peer))?.unbind();
        Ok(Round { own: Py::new(py, peer(&round.own))?, number: round.number, candidates })
    }
}

/// A node in a round.
#[pyclass(frozen, get_all, module = "dynamo_sim.policy")]
pub struct Peer {
    node: usize,
    region: u32,
    rack: u32,
    is_seed: bool,
    is_suspected: bool,
}

#[pymethods]
impl Peer {
    fn __repr__(&self) -> String {
        format!("Peer(node={})", self.node)
    }
}
