//! The released functions that store runs and read them back.

use std::path::Path;

use super::runs::{Kept, KeptRecord, Played};
use crate::campaign::{Campaign, RunSummaries, Status};
use crate::check::Judgement;
use crate::cluster::config::RunConfig;
use crate::encoding::{Encoded, Json};
use crate::results::files::OutputError;
use crate::results::journal::{self, Codec, DamagePolicy, Journal, Lines};
use crate::results::legacy_text::decision_from_legacy_text;
use crate::results::ongoing::{OpenSweep, Refusal, ResumeOptions};
use crate::results::provenance::Header;
use crate::results::run_dir::OverwritePolicy;
use crate::results::single_run::SingleRun;
use crate::results::summary::run_summary::{RunDescription, build_base_summary};

/// The released form of `SingleRun`, which holds a [`Played`].
#[derive(Debug)]
pub struct Single<'a> {
    pub campaign: &'a Campaign,
    pub notices: &'a [String],
    pub config: &'a RunConfig,
    pub run: &'a Played,
    pub kept: RunSummaries,
    pub judgements: Vec<Judgement>,
}

impl<'a> Single<'a> {
    pub fn new(campaign: &'a Campaign, notices: &'a [String], config: &'a RunConfig, run: &'a Played) -> Single<'a> {
        let kept = RunSummaries::new(&campaign.wanted, [run.kept()]);
        Single { campaign, notices, config, run, judgements: campaign.evaluate(&kept), kept }
    }

    fn with_current<T>(&self, f: impl FnOnce(SingleRun<'_>) -> T) -> T {
        let Single { campaign, notices, config, .. } = *self;
        let run = &self.run.to_current();
        let judgements = self.judgements.clone();
        f(SingleRun { campaign, notices, config, run, kept: self.kept.clone(), judgements })
    }

    pub fn exit_status(&self) -> u8 {
        Status::from_judgements(&self.judgements, self.run.has_broken_step()).exit_code()
    }

    pub fn status(&self) -> &'static str {
        Status::from_judgements(&self.judgements, self.run.has_broken_step()).key()
    }

    pub fn summary(&self) -> String {
        self.with_current(|single| single.summary())
    }

    pub fn files(&self) -> Vec<(&'static str, Vec<u8>)> {
        self.with_current(|single| single.files())
    }
}

pub fn summary(description: &RunDescription<'_>, config: &RunConfig, run: &Played) -> Json {
    let mut summary = build_base_summary(description, config, &run.to_current());
    // Without the expectations, only the reason text shows that a property was not tested.
    for expectation in &mut summary.expect {
        expectation.decision = Some(decision_from_legacy_text(expectation.held, &expectation.because));
    }
    let mut json = summary.encode();
    json["status"] = description.status.into();
    json
}

impl Codec {
    pub fn new(campaign: &Campaign) -> Codec {
        Codec::for_campaign(&campaign.with_wanted_applied())
    }

    pub fn text(&self, record: &KeptRecord) -> String {
        self.encode(&record.clone().into_current(&self.checks))
    }

    pub fn record(&mut self, text: &[u8]) -> Option<KeptRecord> {
        self.decode_current(text).map(KeptRecord::from_current)
    }
}

impl Journal {
    pub fn add(&mut self, run: &Kept, text: &str) -> Result<u64, OutputError> {
        self.append(run.setting, run.seed, text)
    }
}

pub fn read(
    path: &Path,
    check: impl FnOnce(&Header) -> Result<(), String>,
    codec: &mut Codec,
    mut on_record: impl FnMut(KeptRecord, u64) -> bool,
) -> Result<Option<Lines>, String> {
    let on_record = |record, offset| on_record(KeptRecord::from_current(record), offset);
    Ok(journal::read_with(path, |provenance| check(&provenance.header).err(), DamagePolicy::Reject, codec, on_record)?)
}

impl OpenSweep {
    pub fn begin(
        path: &Path,
        campaign: &Campaign,
        header: &Header,
        policy: OverwritePolicy,
    ) -> Result<OpenSweep, OutputError> {
        OpenSweep::create(path, &campaign.with_wanted_applied(), header, policy.permission())
    }

    pub fn resume(path: &Path, campaign: &Campaign, header: &Header) -> Result<Option<OpenSweep>, Refusal> {
        let permission = OverwritePolicy::Begin.permission();
        let options = ResumeOptions { damage: DamagePolicy::Reject, permission, file: "SCENARIO", set: &[] };
        OpenSweep::resume_with(path, &campaign.with_wanted_applied(), header, &options)
    }

    pub fn add(&mut self, record: KeptRecord) -> Result<(), OutputError> {
        self.record(record.into_current(&self.codec.checks))
    }
}
