//! Converts one seed of `check` into a standalone scenario that gives the same run.

use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::spec::Spec;
use dynamo_sim_scenario::{Decode, pretty_print};
use dynamo_sim_search::shrink::without_chaos;

use crate::api::scenario::derived_source::DerivedSource;
use crate::api::{Error, Scenario, Status};

impl Scenario {
    /// Returns whether `check` runs this scenario with random faults.
    pub fn check_draws_faults(&self) -> bool {
        let loaded = self.clone().chaos(true).seed(1).load_validated();
        loaded.is_ok_and(|(loaded, _)| loaded.settings.iter().any(|setting| setting.spec.chaos.is_some()))
    }

    /// Returns the scenario text of the run that `check` generates for this seed, with its faults as script steps. With
    /// several settings, returns the first that fails, or else the first one.
    ///
    /// # Errors
    ///
    /// Returns any error of [`Scenario::run`], or [`Error::Input`] if several seeds were selected.
    pub fn run_of_check(&self) -> Result<String, Error> {
        let selection = self.clone().chaos(true).select(usize::MAX)?;
        let to_text = |spec: &Spec| pretty_print::format_pretty(&spec.encode());
        let mut first = None;
        for setting in &selection.campaign.loaded.settings {
            let spec = selection.campaign.standalone_spec(setting, selection.seed);
            let with_chaos = to_text(&spec);
            let has_failed = self.fails_with_text(&with_chaos)?;
            // Steps cannot express every random fault exactly. If that changes the verdict, the faults stay in `chaos`.
            let built = run_config(&spec, selection.seed, &selection.campaign.loaded.files).ok();
            let scripted = built.map(|built| to_text(&without_chaos(&spec, &built)));
            let text = scripted
                .filter(|scripted| self.fails_with_text(scripted).is_ok_and(|fails| fails == has_failed))
                .unwrap_or(with_chaos);
            if has_failed {
                return Ok(text);
            }
            first.get_or_insert(text);
        }
        Ok(first.expect("a scenario has a setting"))
    }

    /// Returns the text of a scenario that has only the first seed of the setting with this index.
    ///
    /// # Errors
    ///
    /// Returns any error of [`Scenario::validate`], or [`Error::Input`] if there is no such setting.
    pub fn run_of_setting(&self, index: usize) -> Result<String, Error> {
        let campaign = self.build_campaign()?;
        let setting = campaign.loaded.settings.get(index);
        let setting = setting.ok_or_else(|| Error::input(format!("the scenario has no setting {index}")))?;
        Ok(pretty_print::format_pretty(&campaign.standalone_spec(setting, campaign.seeds.0).encode()))
    }

    fn fails_with_text(&self, text: &str) -> Result<bool, Error> {
        let source =
            DerivedSource { name: self.loader().name().into(), text: text.into(), parent: self.shared_source() };
        Scenario::from_loader(source).max_memory(self.max_memory).run().map(|run| run.status() == Status::Violated)
    }
}
