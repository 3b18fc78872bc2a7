//! The `import` command: generates a scenario from the files of a Cassandra or ScyllaDB cluster.

use std::path::PathBuf;
use std::time::Duration;

use super::output::{CliError, print_data, print_message, print_styled, terminal_width};
use super::{EXIT_OK, count_parser, load, parse_assignment};
use crate::{Import, ImportOptions, InputFile, Scenario, parse};

/// The consistency levels offered by shell completion. Levels are validated by the scenario, which accepts more forms.
pub(super) const CONSISTENCY_LEVELS: [&str; 9] =
    ["one", "two", "three", "quorum", "all", "local_one", "local_quorum", "each_quorum", "any"];

#[derive(Debug, clap::Args)]
pub(super) struct ImportArguments {
    /// cassandra.yaml, CQL, a Kubernetes manifest, a YCSB workload, or output of nodetool status, ring, tablehistograms
    /// and proxyhistograms; `-` is standard input
    #[arg(required = true, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    files: Vec<String>,
    /// Output scenario file; `-` is standard output
    #[arg(short, long, value_name = "FILE", default_value = "cluster.json")]
    out: PathBuf,
    /// Overwrite an existing file
    #[arg(long)]
    force: bool,
    #[command(flatten, next_help_heading = "Values missing from the input files")]
    options: ClusterArguments,
}

#[derive(Debug, clap::Args)]
struct ClusterArguments {
    /// cassandra (4.1), cassandra-5.0 or scylladb
    #[arg(long, value_name = "STORE")]
    store: Option<String>,
    /// Keyspace to import, if there are several
    #[arg(long, value_name = "NAME")]
    keyspace: Option<String>,
    /// Table to import, if there are several
    #[arg(long, value_name = "NAME")]
    table: Option<String>,
    /// Nodes per data centre, if no output of nodetool status or ring is given
    #[arg(long = "nodes", value_name = "N", value_parser = count_parser::<u32>(1..=u32::MAX.into()))]
    node_count: Option<u32>,
    /// Replication factor per data centre, overriding the one in the files
    #[arg(long, value_name = "N", value_parser = count_parser::<u32>(1..=u8::MAX.into()))]
    copies: Option<u32>,
    /// Consistency level, overriding the assumed one
    #[arg(long, value_name = "LEVEL")]
    level: Option<String>,
    /// Consistency level for writes, if it differs
    #[arg(long, value_name = "LEVEL")]
    write_level: Option<String>,
    /// Total request rate of all clients [default: 1000/s]
    #[arg(long, value_name = "RATE")]
    rate: Option<String>,
    /// Fraction of requests that are reads [default: 0.5]
    #[arg(long, value_name = "FRACTION", value_parser = parse::number)]
    reads: Option<f64>,
    /// Size of a written value [default: 1kB]
    #[arg(long, value_name = "SIZE")]
    value_size: Option<String>,
    /// Round-trip time within a data centre [default: 500us]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration)]
    round_trip: Option<Duration>,
    /// Round-trip time between data centres [default: 60ms]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration)]
    remote_round_trip: Option<Duration>,
    /// Set any other field of the scenario; may be repeated
    #[arg(long, value_name = "PATH=VALUE", value_parser = parse_assignment)]
    set: Vec<(String, String)>,
}

/// Writes the scenario, and prints the import report and a suggested next command.
pub(super) fn import(arguments: ImportArguments) -> Result<u8, CliError> {
    let ImportArguments { files, out, force, options } = arguments;
    let ClusterArguments {
        store,
        keyspace,
        table,
        node_count: nodes,
        copies,
        level,
        write_level,
        rate,
        reads,
        value_size,
        round_trip,
        remote_round_trip,
        set,
    } = options;
    let mut options = ImportOptions::default();
    options.store = store;
    options.keyspace = keyspace;
    options.table = table;
    options.nodes = nodes;
    options.copies = copies;
    options.level = level;
    options.write_level = write_level;
    options.rate = rate;
    options.reads = reads;
    options.value_size = value_size;
    options.round_trip = round_trip;
    options.remote_round_trip = remote_round_trip;
    options.set = set;
    crate::check_overwrite(&out, &files)?;
    let sources = files.iter().map(PathBuf::from).collect();
    let files: Vec<InputFile> = files.iter().map(|file| load::read_input_file(file)).collect::<Result<_, _>>()?;
    let import = Import::new(&files, &options)?;
    if out.as_os_str() == "-" {
        print_message(&import.text(terminal_width()));
        return print_data(import.scenario_json().as_bytes());
    }
    import.save_as_copy_of(sources, &out, force)?;
    print_styled(&import.text(terminal_width()))?;
    print_message(&format!("scenario written to {}", out.display()));
    match import.fit_command(&out) {
        Some(command) => print_message(&format!("compare it with the measured latencies: {command}")),
        None => print_message(&format!(
            "run it: {}",
            Scenario::from_bytes(&out.to_string_lossy(), Vec::new(), &out)?.command("run")
        )),
    }
    Ok(EXIT_OK)
}
