//! The table of membership rules in words, for the manual.

use super::{
    Announcer, Cited, Command, DownNodes, Failure, PendingHints, Refusal, RuleSet, Rules, Sources, Switch, WithoutSeed,
};

const ROWS: [&str; 7] = [
    "refused if",
    "runs on",
    "a range is streamed by",
    "other members that are down",
    "reads and writes switch",
    "fails if",
    "a hint for a node that loses the key",
];

const GENERAL_ROWS: [&str; 8] = [
    "a new node that reaches no seed",
    "a seed that has left still serves",
    "a restart needs a peer",
    "a repair fails if a replica is suspected",
    "commands go through a log that needs a majority",
    "every dead member counts as ignored",
    "the hint window restarts with each outage",
    "one late hint repeats its page",
];

impl Command {
    /// Renders the command's rules and their sources as two Markdown tables, with a column for each system.
    pub fn rules_table(self) -> String {
        tables(&ROWS, |rule_set| rule_set.rules(self).cells().into())
    }
}

impl RuleSet {
    /// Renders the rules that hold for all commands, like [`Command::rules_table`].
    pub fn general_table() -> String {
        tables(&GENERAL_ROWS, RuleSet::general_cells)
    }

    fn general_cells(self) -> Vec<Cited<String>> {
        let safeguards = self.safeguards();
        vec![
            cell(safeguards.without_seed, without_seed),
            cell(safeguards.former_seeds_serve, yes_or_no),
            cell(safeguards.restart_needs_peer, yes_or_no),
            cell(safeguards.repair_needs_all_replicas, yes_or_no),
            cell(safeguards.has_command_log, yes_or_no),
            cell(safeguards.ignores_dead_members, yes_or_no),
            cell(self.hint_rules().window_restarts, yes_or_no),
            cell(self.hint_rules().repeats_late_page, yes_or_no),
        ]
    }
}

fn tables(rows: &[&str], cells: impl Fn(RuleSet) -> Vec<Cited<String>>) -> String {
    let columns = RuleSet::ALL.map(cells);
    let rules = table("rule", rows, &columns, |cell| &cell.rule);
    let sources = table("source", rows, &columns, |cell| cell.source);
    format!("{rules}\n{sources}")
}

fn table(title: &str, rows: &[&str], columns: &[Vec<Cited<String>>], text: fn(&Cited<String>) -> &str) -> String {
    let headings = RuleSet::ALL.map(|rule_set| format!("`\"{}\"`", rule_set.name()));
    let mut table = format!("| {title} | {} |\n|---|{}\n", headings.join(" | "), "---|".repeat(headings.len()));
    for (index, label) in rows.iter().enumerate() {
        let cells: Vec<&str> = columns.iter().map(|cells| text(&cells[index])).collect();
        table += &format!("| {label} | {} |\n", cells.join(" | "));
    }
    table
}

impl Rules {
    fn cells(&self) -> [Cited<String>; ROWS.len()] {
        [
            cell(self.refusals, |refusals| any_of(refusals, refusal)),
            cell(self.announcer, announcer),
            cell(self.sources, sources),
            cell(self.down_nodes, down_nodes),
            cell(self.switch, switch),
            cell(self.failures, |failures| any_of(failures, failure)),
            cell(self.hints, hints),
        ]
    }
}

fn cell<T, Text: std::fmt::Display>(entry: Cited<T>, describe: impl Fn(T) -> Text) -> Cited<String> {
    Cited { rule: describe(entry.rule).to_string(), source: entry.source }
}

fn any_of<T: Copy>(conditions: &[T], describe: fn(T) -> &'static str) -> String {
    if conditions.is_empty() {
        return "never".into();
    }
    let texts: Vec<&str> = conditions.iter().copied().map(describe).collect();
    texts.join("; ")
}

fn yes_or_no(holds: bool) -> &'static str {
    if holds { "yes" } else { "no" }
}

fn without_seed(rule: WithoutSeed) -> &'static str {
    match rule {
        WithoutSeed::StartsSeparateRing => "starts a separate ring",
        WithoutSeed::GivesUp => "gives up after 60 s",
        WithoutSeed::KeepsTrying => "keeps trying",
    }
}

fn refusal(refusal: Refusal) -> &'static str {
    match refusal {
        Refusal::NoMajority => "no majority of the members is reachable",
        Refusal::OtherChangePending => "another change is pending",
        Refusal::ChangePendingAtStart => "another change is pending when the new node starts",
        Refusal::RemovalInProgress => "the node that runs it is running another removal",
        Refusal::SourceDown => "a source is down",
        Refusal::TooFewNodesRemain => "fewer nodes than replicas would remain",
        Refusal::LeaverIsReceiving => "the leaver is receiving ranges",
        Refusal::OldNodeIsUp => "the old node is up",
        Refusal::NewNodeIsSeed => "the new node is a seed",
        Refusal::MemberDown => "another member is down that is not skipped",
    }
}

fn announcer(announcer: Announcer) -> &'static str {
    match announcer {
        Announcer::AnyMember => "any member",
        Announcer::NewNode => "the new node",
        Announcer::Leaver => "the leaver",
    }
}

fn sources(sources: Sources) -> &'static str {
    match sources {
        Sources::AnyReplica => "any replica, preferably the one that loses it",
        Sources::Loser => "the replica that loses it",
        Sources::NearestReplica => "the nearest live replica",
        Sources::LoserOrRepair => "the replica that loses it, to a remaining replica if no node gains it",
        Sources::AllInRegion => "all remaining replicas in the region, even if there are none",
        Sources::AllInIntactRegion => "all remaining replicas in [one region](#several-dead-nodes)",
    }
}

fn down_nodes(down_nodes: DownNodes) -> &'static str {
    match down_nodes {
        DownNodes::Needed => "are not skipped",
        DownNodes::Awaited => "delay the command until they are back",
        DownNodes::Skipped => "are skipped, and receive nothing",
        DownNodes::SkippedIfIgnored => "are skipped if `ignore_dead_nodes` lists them",
    }
}

fn switch(switch: Switch) -> &'static str {
    match switch {
        Switch::ReceiversGossip => "node by node, as gossip from all receivers arrives",
        Switch::AnnouncerGossips => "node by node, as gossip from the node that runs the command arrives",
        Switch::Barriers => "on all nodes together, after two barriers",
    }
}

fn failure(failure: Failure) -> &'static str {
    match failure {
        Failure::OtherRack => "the racks differ",
        Failure::AloneInRegion => "the node is alone in a region with replicas",
        Failure::NoSource => "a range has no live replica and N > 1",
        Failure::LeaverCrashes => "the leaver crashes",
        Failure::BarrierFails => "a member is down at the first barrier",
        Failure::OldNodeReturns => "the old node is up when streaming ends",
        Failure::ReceiverCrashes => "a receiver crashes",
        Failure::SourceCrashes => "a source crashes",
        Failure::PeerDownAtStart => "the other end of a stream is suspected when streaming begins",
        Failure::PeerMarkedDown => "either end of a stream is suspected",
    }
}

fn hints(hints: PendingHints) -> &'static str {
    match hints {
        PendingHints::Delivered => "goes to that node",
        PendingHints::ReaddressedByReceiver => "goes to that node, which hints it to all replicas",
        PendingHints::ReaddressedBySender => "goes to all replicas",
        PendingHints::Redirected => "goes to all replicas after the change",
        PendingHints::Dropped => "is never delivered after the change",
    }
}
