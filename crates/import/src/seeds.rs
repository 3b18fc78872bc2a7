//! Imports the seed nodes, by looking up the addresses of `seed_provider` among those of the nodes.

use std::net::{IpAddr, SocketAddr};

use dynamo_sim_core::measure::humanize::pluralize;
use serde_json::json;

use super::read::Contents;
use super::topology::Topology;
use super::writer::{ScenarioWriter, format_list};

const PATH: &str = "cluster.membership.seeds";

pub(super) fn write(contents: &Contents, topology: &Topology<'_>, writer: &mut ScenarioWriter) {
    let option = format!("--set {PATH}=…");
    let Some((hosts, location)) = contents.settings.iter().find_map(|settings| settings.seeds.as_ref()) else {
        return writer.report_assumed("seeds", "the first node", &option);
    };
    let mut names = Vec::new();
    let mut unknown_count = 0;
    for host in hosts {
        match topology.find_node(|address| without_port(address) == without_port(host)) {
            Some(name) if names.contains(&name) => {}
            Some(name) => names.push(name),
            None => unknown_count += 1,
        }
    }

    if names.is_empty() {
        let text = format!("the first node, because no known node has the address of a seed in {location}");
        return writer.report_assumed("seeds", text, &option);
    }
    writer.set(PATH, json!(names));
    writer.report_taken("seeds", format_list(&names), location);
    if unknown_count > 0 {
        let text = format!("{} whose address no known node has", pluralize(unknown_count, "seed"));
        writer.report_not_simulated("seeds", text, location);
    }
}

/// Returns a host name or an IP address in a canonical form.
fn without_port(address: &str) -> String {
    if let Ok(socket) = address.parse::<SocketAddr>() {
        socket.ip().to_string()
    } else if let Ok(ip) = address.trim_matches(['[', ']']).parse::<IpAddr>() {
        ip.to_string()
    } else {
        address.split(':').next().unwrap_or_default().to_lowercase()
    }
}
