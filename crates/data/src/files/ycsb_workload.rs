//! Recognises YCSB workload files and splits their property lines.

/// The properties by which a workload is recognised.
const MARKERS: &str = "recordcount operationcount threadcount requestdistribution readproportion updateproportion \
                     insertproportion readmodifywriteproportion scanproportion fieldcount fieldlength \
                     cassandra.readconsistencylevel cassandra.writeconsistencylevel scylla.readconsistencylevel \
                     scylla.writeconsistencylevel scylla.local_dc insertstart insertcount hotspotdatafraction \
                     hotspotopnfraction fieldlengthdistribution readallfields writeallfields maxexecutiontime";

/// Splits a property line into name, separator and value.
pub fn split_property(line: &str) -> Option<(&str, char, &str)> {
    let line = line.trim();
    let end = line.find(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c))?;
    let (name, rest) = Some(line.split_at(end)).filter(|(name, _)| name.starts_with(char::is_alphabetic))?;
    match rest.trim_start().chars().next()? {
        separator @ ('=' | ':') => Some((name, separator, rest.trim_start()[1..].trim_start())),
        _ => rest.starts_with(char::is_whitespace).then(|| (name, ' ', rest.trim_start())),
    }
}

/// Returns whether this line marks the text as a YCSB workload.
pub fn is_workload_property(line: &str) -> bool {
    split_property(line).is_some_and(|(name, separator, value)| match name {
        // These two words also occur in notes and manifests, so their values are checked too.
        "workload" => value.contains(".ycsb."),
        "target" => value.parse::<i32>().is_ok() && (separator == '=' || line.starts_with(name)),
        _ => MARKERS.split(' ').any(|marker| marker == name),
    })
}

pub fn is_workload<'a>(mut lines: impl Iterator<Item = &'a str>) -> bool {
    lines.any(is_workload_property)
}
