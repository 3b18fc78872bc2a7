//! Parses Kubernetes manifests: `K8ssandraCluster`, `CassandraDatacenter`, and `ScyllaCluster` or its Helm values.

use super::Contents;
use super::nodes::{NodeRow, NodeTable};
use super::settings::{self, settings};
use super::yaml::{self, Entry, Node};
use crate::scenario::files::paste::{Paste, Role, SourceLine};
use crate::scenario::input_error::InputError;
use crate::scenario::quantity::parse_unambiguous_count;

const KINDS: [&str; 3] = ["K8ssandraCluster", "CassandraDatacenter", "ScyllaCluster"];

/// Kinds that describe a cluster but are not supported.
const UNREAD_KINDS: [&str; 4] = ["ScyllaDBCluster", "ScyllaDBDatacenter", "CassandraCluster", "HelmRelease"];

const INSTEAD: &str = "pass the output of `nodetool status`, and cassandra.yaml or scylla.yaml of a pod, instead";

const NODES_MAX: usize = 4_096;

pub(super) fn read(paste: &mut Paste<'_>, contents: &mut Contents) -> Result<(), InputError> {
    // Helm values have no `kind`. Two keys are required, because a single key could be a word in an email.
    let pairs = [("apiVersion", "kind:"), ("kind", "spec:"), ("racks", "members:"), ("cassandra", "datacenters:")];
    let keys: Vec<&str> = pairs
        .iter()
        .filter(|(_, other)| paste.lines.iter().any(|line| line.text.contains(other)))
        .map(|pair| pair.0)
        .collect();
    let is_wanted = |key: &str| keys.contains(&key);
    for (lines, documents) in yaml::find(paste, &is_wanted)? {
        let mut roots: Vec<&Node> = Vec::new();
        for document in &documents {
            roots.push(document);
            roots.extend(document.at("items").into_iter().flat_map(Node::items).map(|item| &**item));
        }
        let mut reader = Reader { contents, place: &|line| paste.place(lines.start + line), wanted_maps: Vec::new() };
        if reader.documents(&roots)? {
            // A line that has lost its indentation ends the YAML.
            let next = paste.lines.get(lines.end).filter(|line| line.role == Role::Unused && line.text.contains(':'));
            contents.unread.extend(next.map(|_| paste.place(lines.end)));
            for line in &mut paste.lines[lines] {
                line.role = Role::Used;
            }
        }
    }
    Ok(())
}

struct Reader<'a> {
    contents: &'a mut Contents,
    place: &'a dyn Fn(usize) -> SourceLine,
    /// The ConfigMaps that the cluster takes its settings from.
    wanted_maps: Vec<String>,
}

impl Reader<'_> {
    /// Reads the documents, and returns whether they describe a cluster. Other YAML may still hold settings.
    fn documents(&mut self, documents: &[&Node]) -> Result<bool, InputError> {
        let mut name = None;
        for &document in documents {
            let kind = document.text_at("kind").unwrap_or("");
            let cluster_name = document.text_at("spec/clusterName").or(document.text_at("metadata/name"));
            let has_shape = ["spec/cassandra/datacenters", "spec/datacenter/racks", "cassandra/datacenters"]
                .iter()
                .any(|path| document.at(path).is_some());
            if KINDS.contains(&kind) && *name.get_or_insert((kind, cluster_name)) != (kind, cluster_name) {
                self.leave_out("other cluster", "only the first cluster of the file is simulated", document);
            } else if kind == "K8ssandraCluster" {
                let cluster = self.required(document, "spec/cassandra")?;
                for datacenter in self.list(cluster, "datacenters")? {
                    self.cassandra(datacenter, datacenter, Some(cluster))?;
                }
            } else if kind == "CassandraDatacenter" {
                self.cassandra(document, self.required(document, "spec")?, None)?;
            } else if kind == "ScyllaCluster" {
                let data_centre = self.required(document, "spec/datacenter")?;
                self.scylla(data_centre, Some(self.required(data_centre, "name")?), document.at("spec/version"))?;
                self.scylla_arguments(document.at("spec/scyllaArgs"))?;
            } else if kind.is_empty() && document.at("racks").is_some() {
                name = Some((kind, cluster_name));
                self.scylla(document, document.at("datacenter"), document.at("scyllaImage/tag"))?;
                self.scylla_arguments(document.at("scyllaArgs"))?;
            } else if has_shape || UNREAD_KINDS.contains(&kind) {
                let reason =
                    format!("of manifests, only {} and the Helm values of the last are read", KINDS.join(", "));
                return Err((self.place)(document.line).error(reason).hint(INSTEAD));
            }
        }
        if name.is_some() {
            documents.iter().try_for_each(|document| self.config_map(document))?;
        }
        Ok(name.is_some())
    }

    /// Reads a Cassandra data centre, which inherits unset fields from its cluster.
    fn cassandra(&mut self, named: &Node, datacenter: &Node, cluster: Option<&Node>) -> Result<(), InputError> {
        let inherited = |path: &str| datacenter.at(path).or_else(|| cluster?.at(path));
        let name = match datacenter.at("datacenterName") {
            Some(name) => name,
            None => self.required(named, "metadata/name")?,
        };
        let mut racks = Vec::new();
        for rack in inherited("racks").into_iter().flat_map(Node::items) {
            racks.push(self.name(self.required(rack, "name")?)?);
        }
        let rack = |node: usize| racks.get(node % racks.len().max(1)).copied().unwrap_or("default");
        let racks = (0..self.count(datacenter, "size")?).map(rack).collect();
        self.data_centre(self.name(name)?, racks, datacenter)?;
        let mut entries = Vec::new();
        // K8ssandra's operator sets this number of tokens for Cassandra 3.
        if let Some(version) = inherited("serverVersion")
            .filter(|version| cluster.is_some() && version.text().is_some_and(|text| text.starts_with("3.")))
        {
            entries.push(Entry {
                key: "num_tokens".into(),
                line: version.line,
                node: Node::of_text("256", version.line),
            });
        }
        for config in cluster.into_iter().chain([datacenter]).filter_map(|node| node.at("config")) {
            for Entry { key, node, line } in config.entries() {
                if ["cassandraYaml", "cassandra-yaml"].contains(&key.as_str()) && node.text().is_none() {
                    entries.extend_from_slice(node.entries());
                } else if node.entries().iter().any(|entry| settings::affects_model(&entry.key))
                    || key.starts_with("cassandra") && node.text().is_some()
                {
                    self.contents.unread.push((self.place)(*line));
                }
            }
        }
        self.add_settings(&entries, datacenter, 0)?;
        // K8ssandra's operator sets 16 tokens. A standalone data centre has Cassandra's default, which is one.
        if let Some(settings) = self.contents.settings.last_mut() {
            settings.is_whole |= cluster.is_none() && datacenter.at("configSecret").is_none();
        }
        match inherited("serverType").filter(|kind| kind.text() != Some("cassandra")) {
            // Other server types have their own version numbers.
            Some(kind) => self.leave_out("server type", "it is not Apache Cassandra, whose rules are simulated", kind),
            None => self.version(inherited("serverVersion")),
        }
        if let Some(map) = datacenter.at("perNodeConfigMapRef/name").or(datacenter.at("configSecret")) {
            self.leave_out("further settings", "they are in another object; pass cassandra.yaml of a pod", map);
        }
        if let Some(stopped) = datacenter.at("stopped").filter(|stopped| stopped.text() == Some("true")) {
            self.leave_out("stopped", "the data centre runs here", stopped);
        }
        Ok(())
    }

    fn scylla(&mut self, data_centre: &Node, name: Option<&Node>, version: Option<&Node>) -> Result<(), InputError> {
        let mut racks = Vec::new();
        for rack in self.list(data_centre, "racks")? {
            let name = self.name(self.required(rack, "name")?)?;
            racks.extend(
                std::iter::repeat_n(name, self.count(rack, "members")?)
                    .take((NODES_MAX + 1).saturating_sub(racks.len())),
            );
            self.wanted_maps.push(rack.text_at("scyllaConfig").unwrap_or("scylla-config").into());
        }
        self.data_centre(name.map_or(Ok(""), |name| self.name(name))?, racks, data_centre)?;
        self.version(version);
        let mut marker = settings(&[], (self.place)(data_centre.line), self.place)?;
        marker.scylladb = Some(marker.place.clone());
        self.contents.settings.push(marker);
        Ok(())
    }

    /// Reads an argument such as `--read-request-timeout-in-ms=500` as the setting of that name. Arguments override
    /// `scylla.yaml`, so they are added before it.
    fn scylla_arguments(&mut self, arguments: Option<&Node>) -> Result<(), InputError> {
        let Some(arguments) = arguments else { return Ok(()) };
        let text = format!(" {}", arguments.text().unwrap_or("").replace(char::is_whitespace, " "));
        let mut entries = Vec::new();
        let mut has_others = arguments.text().is_none();
        for argument in text.split(" --").map(str::trim).filter(|argument| !argument.is_empty()) {
            let (name, value) = argument.split_once(['=', ' ']).unwrap_or((argument, "true"));
            let key = name.replace('-', "_");
            let line = arguments.line;
            let value = match value.trim().trim_matches(['"', '\'']) {
                "0" if settings::is_switch(&key) => "false",
                "1" if settings::is_switch(&key) => "true",
                value => value,
            };
            has_others |= !settings::affects_model(&key);
            entries.push(Entry { key, line, node: Node::of_text(value, line) });
        }
        if has_others {
            self.leave_out(
                "scyllaArgs",
                "only arguments that are simulated settings of scylla.yaml are taken",
                arguments,
            );
        }
        self.add_settings(&entries, arguments, 0)
    }

    /// Reads the settings of a ConfigMap that the cluster refers to.
    fn config_map(&mut self, document: &Node) -> Result<(), InputError> {
        let is_wanted =
            document.text_at("metadata/name").is_some_and(|name| self.wanted_maps.iter().any(|wanted| wanted == name));
        for Entry { key, line, node } in
            document.entries().iter().flat_map(|entry| entry.node.entries()).chain(document.entries())
        {
            let text = node.text().unwrap_or("");
            if is_wanted && key == "scylla.yaml" {
                for inner in yaml::parse(text, &|offset| (self.place)(line + 1 + offset))? {
                    self.add_settings(inner.entries(), document, line + 1)?;
                }
            } else if text
                .lines()
                .filter_map(|line| line.split_once(':'))
                .any(|(key, _)| settings::affects_model(key.trim()))
            {
                let text = "its settings are not those of all nodes of the cluster";
                self.contents.left_out.push(("other ConfigMap", text, (self.place)(*line)));
            } else if settings::affects_model(key) || settings::is_misspelled(key) {
                self.contents.unread.push((self.place)(*line));
            }
        }
        Ok(())
    }

    /// Adds the settings among `entries`, whose line numbers are relative to `offset`.
    fn add_settings(&mut self, entries: &[Entry], parent: &Node, offset: usize) -> Result<(), InputError> {
        let locate = |line: usize| (self.place)(offset + line);
        let misspelled = entries.iter().filter(|entry| settings::is_misspelled(&entry.key));
        self.contents.unread.extend(misspelled.map(|entry| locate(entry.line)));
        self.contents.settings.push(settings(entries, (self.place)(parent.line), &locate)?);
        Ok(())
    }

    /// Adds a data centre with one node for each item of `racks`.
    fn data_centre(&mut self, name: &str, racks: Vec<&str>, node: &Node) -> Result<(), InputError> {
        let location = (self.place)(node.line);
        let existing_nodes: usize = self.contents.declared.iter().map(|table| table.rows.len()).sum();
        if racks.is_empty() || existing_nodes + racks.len() > NODES_MAX {
            return Err(location.error("wrong number of nodes").allowed(format!("1 to {NODES_MAX} in all")));
        }
        let row = |rack: &str| NodeRow {
            line: location.line,
            data_centre: name.into(),
            rack: rack.into(),
            ..NodeRow::default()
        };
        let rows = racks.into_iter().map(row).collect();
        self.contents.declared.push(NodeTable {
            place: location,
            is_effective: false,
            has_gap: false,
            last_token: None,
            rows,
        });
        Ok(())
    }

    fn version(&mut self, node: Option<&Node>) {
        let is_version = |text: &&str| {
            text.len() < 20 && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-".contains(&byte))
        };
        let found = node.and_then(|node| Some((node.text().filter(is_version)?.into(), (self.place)(node.line))));
        self.contents.version = self.contents.version.take().or(found);
    }

    fn required<'a>(&self, node: &'a Node, path: &str) -> Result<&'a Node, InputError> {
        node.at(path).ok_or_else(|| {
            (self.place)(node.line)
                .error("is missing")
                .field(path.replace('/', "."))
                .hint(format!("if this is a patch, {INSTEAD}"))
        })
    }

    fn list<'a>(&self, node: &'a Node, key: &str) -> Result<&'a [std::rc::Rc<Node>], InputError> {
        let list = self.required(node, key)?;
        Some(list.items())
            .filter(|items| !items.is_empty())
            .ok_or_else(|| (self.place)(list.line).error("needs a list").field(key))
    }

    fn name<'a>(&self, node: &'a Node) -> Result<&'a str, InputError> {
        let is_name = |text: &&str| text.chars().all(|c| c.is_alphanumeric() || "-_. ".contains(c));
        let invalid = || (self.place)(node.line).error("not a name").allowed("letters, digits, - _ and .");
        node.text().filter(is_name).ok_or_else(invalid)
    }

    fn count(&self, node: &Node, key: &str) -> Result<usize, InputError> {
        let count = self.required(node, key)?;
        let number = count.text().and_then(parse_unambiguous_count).filter(|number| *number <= NODES_MAX);
        number.ok_or_else(|| {
            (self.place)(count.line).error("not a number of nodes").field(key).allowed(format!("at most {NODES_MAX}"))
        })
    }

    fn leave_out(&mut self, subject: &'static str, text: &'static str, node: &Node) {
        self.contents.left_out.push((subject, text, (self.place)(node.line)));
    }
}
