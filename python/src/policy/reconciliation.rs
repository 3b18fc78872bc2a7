//! Adapts a Python class to [`Reconciliation`]. Keys, hashes and messages are `bytes`.

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;
use pyo3::types::{PyBytes, PyList};

use dynamo_sim::{Entry, PolicyContext, Reconciliation, Turn};

use super::PolicyInstance;

impl Reconciliation for PolicyInstance {
    fn load(&mut self, cx: &mut PolicyContext, entries: Vec<Entry>) {
        self.code.call_or_fail(|py| {
            let pair = |entry: &Entry| {
                (PyBytes::new(py, &entry.key.to_be_bytes()), PyBytes::new(py, &entry.hash.to_be_bytes()))
            };
            self.call(intern!(py, "load"), cx, PyList::new(py, entries.iter().map(pair))?).map(drop)
        });
    }

    fn start(&mut self, cx: &mut PolicyContext) -> Vec<u8> {
        self.code.call_or_fail(|py| {
            let returned = self.with_context(py, cx, |object, cx| object.call_method1(intern!(py, "start"), (cx,)))?;
            let message: PyBackedBytes =
                returned.extract().map_err(|_| self.invalid_return_error("start", &returned, "bytes"))?;
            Ok(message.to_vec())
        })
    }

    fn receive(&mut self, cx: &mut PolicyContext, message: &[u8]) -> Turn {
        self.code.call_or_fail(|py| {
            let returned = self.call(intern!(py, "receive"), cx, PyBytes::new(py, message))?;
            let (reply, send, request): (Option<PyBackedBytes>, Bound<'_, PyAny>, Bound<'_, PyAny>) =
                returned.extract().map_err(|_| {
                    self.invalid_return_error("receive", &returned, "a `Turn` whose `reply` is bytes or None")
                })?;
            let mut turn = Turn::default();
            turn.reply = reply.map(|reply| reply.to_vec());
            turn.send = self.extract_keys(&send, "send")?;
            turn.request = self.extract_keys(&request, "request")?;
            Ok(turn)
        })
    }
}

impl PolicyInstance {
    /// Reads the keys in one `field` of a turn, which may be any iterable.
    fn extract_keys(&self, keys: &Bound<'_, PyAny>, field: &str) -> PyResult<Vec<u128>> {
        let invalid = |value: &Bound<'_, PyAny>| {
            self.invalid_return_error("receive", value, &format!("`{field}` to list keys of 16 bytes each"))
        };
        let mut ids = Vec::new();
        for key in keys.try_iter().map_err(|_| invalid(keys))? {
            let key = key?;
            let bytes: PyBackedBytes = key.extract().map_err(|_| invalid(&key))?;
            ids.push(u128::from_be_bytes(bytes[..].try_into().map_err(|_| invalid(&key))?));
        }
        Ok(ids)
    }
}
