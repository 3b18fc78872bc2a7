//! A summary of a client group's trace. It is not part of the scenario file, and is filled in when the trace is read.

use std::sync::Arc;

use serde_json::Value as Json;

use super::super::decode::{Decode, Definitions};
use super::super::errors::Errors;
use super::clients::{Arrival, Mix};
use crate::syntax::json::Node;

/// A summary of a trace.
#[derive(Clone, Debug, PartialEq)]
pub struct TraceContents {
    pub rows: usize,
    /// The number of rows for each kind of operation.
    pub operations: Mix,
    pub(crate) has_client_ids: bool,
    /// The keys in the trace, or `None` if there are too many to compare with the keys of other clients.
    pub keys: Option<Vec<String>>,
}

/// The file representation of `arrival`, which never includes the trace summary.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ArrivalRepr(pub Arrival, pub Option<Arc<TraceContents>>);

impl Decode for ArrivalRepr {
    fn decode(node: &Node, cx: &mut Errors) -> Option<Self> {
        Arrival::decode(node, cx).map(|arrival| ArrivalRepr(arrival, None))
    }
    fn encode(&self) -> Json {
        self.0.encode()
    }
    fn schema(defs: &mut Definitions) -> Json {
        Arrival::schema(defs)
    }
}
