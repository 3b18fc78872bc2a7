//! Parses Kubernetes manifests: `K8ssandraCluster`, `CassandraDatacenter`, and `ScyllaCluster` or its Helm values.

use dynamo_sim_data::InputError;
use dynamo_sim_data::quantity::parse_unambiguous_count;
use dynamo_sim_scenario::files::{LineKind, Paste, SourceLine};

use super::Contents;
use super::nodes::{NodeRow, NodeTable};
use super::settings::{self, parse_settings};
use super::yaml::{self, Entry, Node};

const KINDS: [&str; 3] = ["K8ssandraCluster", "CassandraDatacenter", "ScyllaCluster"];

/// Kinds that describe a cluster but are not supported.
const UNSUPPORTED_KINDS: [&str; 4] = ["ScyllaDBCluster", "ScyllaDBDatacenter", "CassandraCluster", "HelmRelease"];

const ALTERNATIVE_HINT: &str = "pass the output of `nodetool status` and a pod's cassandra.yaml or scylla.yaml instead";

const MAX_NODES: usize = 4_096;

pub(super) fn read(paste: &mut Paste<'_>, contents: &mut Contents) -> Result<(), InputError> {
    // Recognise a manifest by any of these pairs of keys, because a single key could be a word in an email. The last
    // two pairs are for Helm values, which have no `kind`.
    let pairs = [("apiVersion", "kind:"), ("kind", "spec:"), ("racks", "members:"), ("cassandra", "datacenters:")];
    let keys: Vec<&str> = pairs
        .iter()
        .filter(|(_, other)| paste.lines.iter().any(|line| line.text.contains(other)))
        .map(|pair| pair.0)
        .collect();
    let is_wanted = |key: &str| keys.contains(&key);
    for (lines, documents) in yaml::find_blocks(paste, &is_wanted)? {
        let mut roots: Vec<&Node> = Vec::new();
        for document in &documents {
            roots.push(document);
            roots.extend(document.get("items").into_iter().flat_map(Node::items).map(|item| &**item));
        }
        let mut reader = ManifestReader {
            contents,
            locate: &|line| paste.location(lines.start + line),
            config_map_names: Vec::new(),
        };
        if reader.read_documents(&roots)? {
            // A line that has lost its indentation ends the YAML.
            let next =
                paste.lines.get(lines.end).filter(|line| line.kind == LineKind::Unused && line.text.contains(':'));
            contents.unrecognised_lines.extend(next.map(|_| paste.location(lines.end)));
            for line in &mut paste.lines[lines] {
                line.kind = LineKind::Used;
            }
        }
    }
    Ok(())
}

/// Returns whether two objects with the same cluster name belong together. Nodes find their seeds within a namespace,
/// unless a manifest lists others.
fn can_share_cluster(first: &Node, other: &Node) -> bool {
    let links = ["spec/externalSeeds", "spec/additionalSeeds", "spec/cassandra/additionalSeeds"];
    let is_linked =
        |object: &Node| links.iter().any(|path| object.get(path).is_some_and(|seeds| !seeds.items().is_empty()));
    !are_different(namespace(first), namespace(other)) || is_linked(first) || is_linked(other)
}

/// Returns the namespace of the object or, if K8ssandra's operator created it, of its cluster.
fn namespace(object: &Node) -> Option<&str> {
    let mut labels = object.get("metadata/labels").into_iter().flat_map(Node::entries);
    let owner = labels.find(|label| label.key == "k8ssandra.io/cluster-namespace");
    owner.and_then(|label| label.node.as_text()).or(object.text_at("metadata/namespace"))
}

/// A manifest without a namespace may be applied to any.
fn are_different(namespace: Option<&str>, other: Option<&str>) -> bool {
    namespace.zip(other).is_some_and(|(namespace, other)| namespace != other)
}

struct ManifestReader<'a> {
    contents: &'a mut Contents,
    locate: &'a dyn Fn(usize) -> SourceLine,
    /// The ConfigMaps that the cluster takes its settings from.
    config_map_names: Vec<String>,
}

impl ManifestReader<'_> {
    /// Reads the documents, and returns whether they describe a cluster. Other YAML may still hold settings.
    fn read_documents(&mut self, documents: &[&Node]) -> Result<bool, InputError> {
        let mut name = None;
        let mut first = None;
        let mut namespaces = Vec::new();
        for &document in documents {
            let kind = document.text_at("kind").unwrap_or("");
            let cluster_name = document.text_at("spec/clusterName").or(document.text_at("metadata/name"));
            let has_shape = ["spec/cassandra/datacenters", "spec/datacenter/racks", "cassandra/datacenters"]
                .iter()
                .any(|path| document.get(path).is_some());
            if KINDS.contains(&kind)
                && (*name.get_or_insert((kind, cluster_name)) != (kind, cluster_name)
                    || !can_share_cluster(first.get_or_insert(document), document))
            {
                self.report_not_simulated("other cluster", "only the first cluster in the file is simulated", document);
            } else if kind == "K8ssandraCluster" {
                let cluster = self.required(document, "spec/cassandra")?;
                for datacenter in self.required_list(cluster, "datacenters")? {
                    self.read_cassandra(datacenter, datacenter, Some(cluster))?;
                }
            } else if kind == "CassandraDatacenter" {
                self.read_cassandra(document, self.required(document, "spec")?, None)?;
            } else if kind == "ScyllaCluster" {
                let data_centre = self.required(document, "spec/datacenter")?;
                self.read_scylla(data_centre, Some(self.required(data_centre, "name")?), document.get("spec/version"))?;
                self.read_scylla_arguments(document.get("spec/scyllaArgs"))?;
                namespaces.push(namespace(document));
            } else if kind.is_empty() && document.get("racks").is_some() {
                name = Some((kind, cluster_name));
                self.read_scylla(document, document.get("datacenter"), document.get("scyllaImage/tag"))?;
                self.read_scylla_arguments(document.get("scyllaArgs"))?;
            } else if has_shape || UNSUPPORTED_KINDS.contains(&kind) {
                let reason =
                    format!("unsupported manifest (expected {} or Helm values for ScyllaCluster)", KINDS.join(", "));
                return Err((self.locate)(document.line).error(reason).hint(ALTERNATIVE_HINT));
            }
        }
        if name.is_some() {
            let is_visible = |map: &Node| namespaces.iter().any(|own| !are_different(*own, namespace(map)));
            for document in documents {
                self.read_config_map(document, namespaces.is_empty() || is_visible(document))?;
            }
        }
        Ok(name.is_some())
    }

    /// Reads a Cassandra data centre, which inherits unset fields from its cluster.
    fn read_cassandra(&mut self, named: &Node, datacenter: &Node, cluster: Option<&Node>) -> Result<(), InputError> {
        let inherited = |path: &str| datacenter.get(path).or_else(|| cluster?.get(path));
        let name = match datacenter.get("datacenterName") {
            Some(name) => name,
            None => self.required(named, "metadata/name")?,
        };
        let mut racks = Vec::new();
        for rack in inherited("racks").into_iter().flat_map(Node::items) {
            racks.push(self.parse_name(self.required(rack, "name")?)?);
        }
        let rack = |node: usize| racks.get(node % racks.len().max(1)).copied().unwrap_or("default");
        let racks = (0..self.node_count(datacenter, "size")?).map(rack).collect();
        self.add_data_centre(self.parse_name(name)?, racks, datacenter)?;
        let mut entries = Vec::new();
        // K8ssandra's operator sets this number of tokens for Cassandra 3.
        if let Some(version) = inherited("serverVersion")
            .filter(|version| cluster.is_some() && version.as_text().is_some_and(|text| text.starts_with("3.")))
        {
            entries.push(Entry {
                key: "num_tokens".into(),
                line: version.line,
                node: Node::from_text("256", version.line),
            });
        }
        for config in cluster.into_iter().chain([datacenter]).filter_map(|node| node.get("config")) {
            for Entry { key, node, line } in config.entries() {
                if ["cassandraYaml", "cassandra-yaml"].contains(&key.as_str()) && node.as_text().is_none() {
                    entries.extend_from_slice(node.entries());
                } else if node.entries().iter().any(|entry| settings::affects_model(&entry.key))
                    || key.starts_with("cassandra") && node.as_text().is_some()
                {
                    self.contents.unrecognised_lines.push((self.locate)(*line));
                }
            }
        }
        self.add_settings(&entries, datacenter, 0)?;
        // Mark the settings of a standalone data centre as complete, so that an omitted `num_tokens` gets Cassandra's
        // default of one. That does not apply under K8ssandra's operator, which sets 16 tokens.
        if let Some(settings) = self.contents.settings.last_mut() {
            settings.is_complete |= cluster.is_none() && datacenter.get("configSecret").is_none();
            settings.named_store = Some((settings::StoreName::Cassandra, settings.location.clone()));
        }
        match inherited("serverType").filter(|kind| kind.as_text() != Some("cassandra")) {
            // Other server types have their own version numbers.
            Some(kind) => self.report_not_simulated(
                "server type",
                "this server is not Apache Cassandra, but is simulated as Cassandra",
                kind,
            ),
            None => self.record_version(inherited("serverVersion")),
        }
        if let Some(map) = datacenter.get("perNodeConfigMapRef/name").or(datacenter.get("configSecret")) {
            self.report_not_simulated(
                "further settings",
                "stored in another Kubernetes object; pass a pod's cassandra.yaml",
                map,
            );
        }
        if let Some(stopped) = datacenter.get("stopped").filter(|stopped| stopped.as_text() == Some("true")) {
            self.report_not_simulated(
                "stopped",
                "the manifest stops this data centre, but it is simulated as running",
                stopped,
            );
        }
        Ok(())
    }

    fn read_scylla(
        &mut self,
        data_centre: &Node,
        name: Option<&Node>,
        version: Option<&Node>,
    ) -> Result<(), InputError> {
        let mut racks = Vec::new();
        for rack in self.required_list(data_centre, "racks")? {
            let name = self.parse_name(self.required(rack, "name")?)?;
            racks.extend(
                std::iter::repeat_n(name, self.node_count(rack, "members")?)
                    .take((MAX_NODES + 1).saturating_sub(racks.len())),
            );
            self.config_map_names.push(rack.text_at("scyllaConfig").unwrap_or("scylla-config").into());
        }
        self.add_data_centre(name.map_or(Ok(""), |name| self.parse_name(name))?, racks, data_centre)?;
        self.record_version(version);
        let mut marker = parse_settings(&[], (self.locate)(data_centre.line), self.locate)?;
        marker.scylladb = Some(marker.location.clone());
        self.contents.settings.push(marker);
        Ok(())
    }

    /// Reads an argument such as `--read-request-timeout-in-ms=500` as the setting of that name. Arguments override
    /// `scylla.yaml`, so they are added before it.
    fn read_scylla_arguments(&mut self, arguments: Option<&Node>) -> Result<(), InputError> {
        let Some(arguments) = arguments else { return Ok(()) };
        let text = format!(" {}", arguments.as_text().unwrap_or("").replace(char::is_whitespace, " "));
        let mut entries = Vec::new();
        let mut has_others = arguments.as_text().is_none();
        for argument in text.split(" --").map(str::trim).filter(|argument| !argument.is_empty()) {
            let (name, value) = argument.split_once(['=', ' ']).unwrap_or((argument, "true"));
            let key = name.replace('-', "_");
            let line = arguments.line;
            let value = match value.trim().trim_matches(['"', '\'']) {
                "0" if settings::is_boolean(&key) => "false",
                "1" if settings::is_boolean(&key) => "true",
                value => value,
            };
            has_others |= !settings::affects_model(&key);
            entries.push(Entry { key, line, node: Node::from_text(value, line) });
        }
        if has_others {
            self.report_not_simulated(
                "scyllaArgs",
                "only arguments that correspond to simulated scylla.yaml settings are imported",
                arguments,
            );
        }
        self.add_settings(&entries, arguments, 0)
    }

    /// Reads the settings of a ConfigMap that the cluster refers to.
    fn read_config_map(&mut self, document: &Node, is_in_namespace: bool) -> Result<(), InputError> {
        let is_wanted = is_in_namespace
            && document
                .text_at("metadata/name")
                .is_some_and(|name| self.config_map_names.iter().any(|wanted| wanted == name));
        for Entry { key, line, node } in
            document.entries().iter().flat_map(|entry| entry.node.entries()).chain(document.entries())
        {
            let text = node.as_text().unwrap_or("");
            if is_wanted && key == "scylla.yaml" {
                for inner in yaml::parse(text, &|offset| (self.locate)(line + 1 + offset))? {
                    self.add_settings(inner.entries(), document, line + 1)?;
                }
            } else if text
                .lines()
                .filter_map(|line| line.split_once(':'))
                .any(|(key, _)| settings::affects_model(key.trim()))
            {
                let text = "ignored, because its settings are not known to apply to all nodes";
                self.contents.not_simulated.push(("other ConfigMap", text, (self.locate)(*line)));
            } else if settings::affects_model(key) || settings::is_misspelled(key) {
                self.contents.unrecognised_lines.push((self.locate)(*line));
            }
        }
        Ok(())
    }

    /// Adds the settings among `entries`, whose line numbers are relative to `offset`.
    fn add_settings(&mut self, entries: &[Entry], parent: &Node, offset: usize) -> Result<(), InputError> {
        let locate = |line: usize| (self.locate)(offset + line);
        let misspelled = entries.iter().filter(|entry| settings::is_misspelled(&entry.key));
        self.contents.unrecognised_lines.extend(misspelled.map(|entry| locate(entry.line)));
        self.contents.settings.push(parse_settings(entries, (self.locate)(parent.line), &locate)?);
        Ok(())
    }

    /// Adds a data centre with one node for each item of `racks`.
    fn add_data_centre(&mut self, name: &str, racks: Vec<&str>, node: &Node) -> Result<(), InputError> {
        let location = (self.locate)(node.line);
        let existing_nodes: usize = self.contents.manifest_nodes.iter().map(|table| table.rows.len()).sum();
        if racks.is_empty() || existing_nodes + racks.len() > MAX_NODES {
            return Err(location.error("invalid number of nodes").allowed(format!("1 to {MAX_NODES} in total")));
        }
        let row = |rack: &str| NodeRow {
            line: location.line,
            data_centre: name.into(),
            rack: rack.into(),
            ..NodeRow::default()
        };
        let rows = racks.into_iter().map(row).collect();
        self.contents.manifest_nodes.push(NodeTable {
            location,
            is_effective: false,
            has_gap: false,
            last_token: None,
            rows,
        });
        Ok(())
    }

    fn record_version(&mut self, node: Option<&Node>) {
        let is_version = |text: &&str| {
            text.len() < 20 && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-".contains(&byte))
        };
        let found = node.and_then(|node| Some((node.as_text().filter(is_version)?.into(), (self.locate)(node.line))));
        self.contents.version = self.contents.version.take().or(found);
    }

    fn required<'a>(&self, node: &'a Node, path: &str) -> Result<&'a Node, InputError> {
        node.get(path).ok_or_else(|| {
            (self.locate)(node.line)
                .error("missing field")
                .field(path.replace('/', "."))
                .hint(format!("if this is a patch, {ALTERNATIVE_HINT}"))
        })
    }

    fn required_list<'a>(&self, node: &'a Node, key: &str) -> Result<&'a [std::rc::Rc<Node>], InputError> {
        let list = self.required(node, key)?;
        Some(list.items())
            .filter(|items| !items.is_empty())
            .ok_or_else(|| (self.locate)(list.line).error("expected a non-empty list").field(key))
    }

    fn parse_name<'a>(&self, node: &'a Node) -> Result<&'a str, InputError> {
        let is_name = |text: &&str| text.chars().all(|c| c.is_alphanumeric() || "-_. ".contains(c));
        let invalid =
            || (self.locate)(node.line).error("invalid name").allowed("only letters, digits, spaces, `-`, `_` and `.`");
        node.as_text().filter(is_name).ok_or_else(invalid)
    }

    fn node_count(&self, node: &Node, key: &str) -> Result<usize, InputError> {
        let count = self.required(node, key)?;
        let number = count.as_text().and_then(parse_unambiguous_count).filter(|number| *number <= MAX_NODES);
        number.ok_or_else(|| {
            (self.locate)(count.line)
                .error("invalid number of nodes")
                .field(key)
                .allowed(format!("an integer up to {MAX_NODES}"))
        })
    }

    fn report_not_simulated(&mut self, subject: &'static str, text: &'static str, node: &Node) {
        self.contents.not_simulated.push((subject, text, (self.locate)(node.line)));
    }
}
