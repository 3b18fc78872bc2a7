//! Detects a machine that `nodetool status` output lists twice, as when it was saved before and after a data centre was
//! renamed. Each listing would otherwise become a node.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use dynamo_sim_data::InputError;
use dynamo_sim_scenario::files::SourceLine;

use super::read::nodes::{NodeRow, NodeTable};

/// Fails if two of these rows describe the same machine: they have the same host ID or IP address.
pub(super) fn check<'a>(rows: impl Iterator<Item = (&'a NodeRow, &'a NodeTable)>) -> Result<(), InputError> {
    let mut by_host_id = BTreeMap::new();
    let mut by_address = BTreeMap::new();
    for (row, table) in rows {
        let location = SourceLine { line: row.line, ..table.location.clone() };
        let has_host_id = !row.host_id.is_empty() && !is_placeholder(table, |row| &row.host_id);
        let is_ip = row.address.parse::<IpAddr>().is_ok() || row.address.parse::<SocketAddr>().is_ok();

        let mut earlier = None;
        if is_ip && !is_placeholder(table, |row| &row.address) {
            earlier = by_address.insert(&row.address, location.clone());
        }
        if has_host_id {
            earlier = by_host_id.insert(&row.host_id, location.clone()).or(earlier);
        }
        if let Some(earlier) = earlier {
            let error = location.error(format!("this node is already listed at {earlier}"));
            return Err(error.hint("keep only the current `nodetool status` output, with one row for each node"));
        }
    }
    Ok(())
}

/// Returns whether a column was anonymised, with one value for all rows.
fn is_placeholder(table: &NodeTable, cell: fn(&NodeRow) -> &str) -> bool {
    table.rows.len() > 1 && table.rows.iter().all(|row| cell(row) == cell(&table.rows[0]))
}
