//! The catalogue of notices. Each kind has a stable name, and declares which expectations it puts in doubt.

/// The expectations whose pass could be wrong because of a notice.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Doubt {
    /// The expectations that no run exercised, which the verdict itself determines.
    Unexercised,
    /// Every expectation, except those that the notice's subject rules out.
    Everything,
    /// Limits on the metrics of the window `all`.
    MeasuredPeriod,
    /// Limits on latency.
    Latency,
    /// Limits on success, failures and throughput.
    Availability,
    /// Limits on latency or availability.
    Performance,
    /// Limits on the time to recover.
    Recovery,
    /// Limits on the time to recover, or in the windows that follow the faults.
    AfterFaults,
    /// Limits on latency or on the time to recover.
    Repair,
    /// Limits on the duration or size of a membership change.
    Movement,
    /// Limits on siblings.
    Siblings,
    /// Stale reads and lost writes, as limits or as properties.
    Consistency,
    /// Session guarantees, as limits or as properties.
    Sessions,
    /// Limits on a percentile below 1.
    LowPercentiles,
}

impl Doubt {
    /// Returns whether something that the scenario asks for did not happen. Otherwise it happened, but a measurement
    /// may be too favourable.
    pub const fn means_untested(self) -> bool {
        matches!(self, Doubt::Unexercised | Doubt::Everything | Doubt::MeasuredPeriod)
    }

    /// Describes the expectations for the reference manual.
    pub const fn description(self) -> &'static str {
        match self {
            Doubt::Unexercised => "that expectation",
            Doubt::Everything => "all that could depend on it",
            Doubt::MeasuredPeriod => "limits in the window `all`",
            Doubt::Latency => "latency",
            Doubt::Availability => "availability",
            Doubt::Performance => "latency, availability",
            Doubt::Recovery => "recovery",
            Doubt::AfterFaults => "recovery; limits in the windows `after` and `recovery`",
            Doubt::Repair => "latency, recovery",
            Doubt::Movement => "movement",
            Doubt::Siblings => "`siblings.*`",
            Doubt::Consistency => "stale reads and lost writes, also as properties",
            Doubt::Sessions => "session guarantees, also as properties",
            Doubt::LowPercentiles => "that percentile",
        }
    }
}

/// How a notice is shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoticeSeverity {
    /// Puts expectations in doubt. Marked with `!`.
    Critical,
    /// Helps to read the results. Shown as a note.
    Warning,
    /// Shown with the details.
    Info,
}

macro_rules! catalogue {
    (
        doubts { $( $doubting:ident = $doubting_name:literal, $doubt:ident, $cause:literal, $remedy:literal; )+ }
        notes { $( $note:ident = $note_name:literal, $severity:ident, $about:literal; )+ }
        legacy { $( $legacy:ident = $legacy_name:literal, $legacy_severity:ident, $legacy_about:literal; )+ }
    ) => {
        /// The kind of a notice.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum NoticeKind {
            $( #[doc = $cause] $doubting, )+
            $( #[doc = $about] $note, )+
            $( #[doc = $legacy_about] $legacy, )+
        }

        impl NoticeKind {
            /// The kinds that put expectations in doubt.
            pub const DOUBTS: &[NoticeKind] = &[$( NoticeKind::$doubting ),+];
            /// The kinds that leave all verdicts as they are.
            pub const NOTES: &[NoticeKind] = &[$( NoticeKind::$note ),+];
            /// The kinds that only the results of earlier releases have.
            pub const LEGACY: &[NoticeKind] = &[$( NoticeKind::$legacy ),+];

            /// Returns the name in result files and in a scenario's `accept`.
            pub const fn name(self) -> &'static str {
                match self {
                    $( NoticeKind::$doubting => $doubting_name, )+
                    $( NoticeKind::$note => $note_name, )+
                    $( NoticeKind::$legacy => $legacy_name, )+
                }
            }

            /// Returns the expectations that a notice of this kind puts in doubt.
            pub const fn doubt(self) -> Option<Doubt> {
                match self {
                    $( NoticeKind::$doubting => Some(Doubt::$doubt), )+
                    $( NoticeKind::$note )|+ | $( NoticeKind::$legacy )|+ => None,
                }
            }

            /// Returns how a notice of this kind is shown.
            pub const fn severity(self) -> NoticeSeverity {
                match self {
                    $( NoticeKind::$doubting )|+ => NoticeSeverity::Critical,
                    $( NoticeKind::$note => NoticeSeverity::$severity, )+
                    $( NoticeKind::$legacy => NoticeSeverity::$legacy_severity, )+
                }
            }

            /// Says what notices of this kind report.
            pub const fn description(self) -> &'static str {
                match self {
                    $( NoticeKind::$doubting => $cause, )+
                    $( NoticeKind::$note => $about, )+
                    $( NoticeKind::$legacy => $legacy_about, )+
                }
            }

            /// Says how to remove the doubt; empty for other kinds.
            pub const fn remedy(self) -> &'static str {
                match self {
                    $( NoticeKind::$doubting => $remedy, )+
                    $( NoticeKind::$note )|+ | $( NoticeKind::$legacy )|+ => "",
                }
            }
        }
    };
}

catalogue! {
    doubts {
        NoOpportunity = "no_opportunity", Unexercised,
            "no run could have violated the expectation", "add the operations or faults that it is about";
        NoFaults = "no_faults", Unexercised,
            "no fault had any effect in a check", "add random faults with `--set chaos=on`, or pass --as-is";
        NoLostDisk = "no_lost_disk", Unexercised, "no run of a check lost a disk with data", "use more --seeds";
        StepRefused = "step_refused", Everything,
            "a step of the script was refused or failed", "correct the step, or expect the `outcome` \"refused\" in it";
        StepUnfinished = "step_unfinished", Everything,
            "a step of the script had not finished when the run ended", "raise `duration` or `settle`";
        StepWithoutEffect = "step_without_effect", Everything,
            "a step of the script had no effect", "change the step's time or target";
        FaultTurnedOff = "fault_turned_off", Everything,
            "the scenario's own values turn a fault off", "change the fault's fields";
        StepInWarmup = "step_in_warmup", MeasuredPeriod,
            "a step of the script ended during the warm-up, which is not measured",
            "start it later, or shorten `warmup`";
        StepAfterLoad = "step_after_load", MeasuredPeriod,
            "a fault began after the client load had ended", "raise `duration`";
        IdleClients = "idle_clients", Everything,
            "a client group started no operations", "raise its rate, or change its `start` and `stop`";
        IgnoredAxis = "ignored_axis", Everything,
            "an axis sets a field that all settings share", "use `sweep.seeds` for seeds, or `where` for expectations";
        CoordinatedOmission = "coordinated_omission", Latency,
            "closed-loop clients sent no requests during a stall, so slow operations are missing",
            "set the group's `arrival` to `open`";
        Unrecovered = "unrecovered", AfterFaults,
            "the load ended before the cluster had recovered", "raise `duration`, or set `duration.after_recovery`";
        ForgottenSessions = "forgotten_sessions", Sessions,
            "some reads missed writes that are too old for the checker to track", "use fewer keys or sessions";
        UntimedTransfer = "untimed_transfer", Movement,
            "membership changes ignore `cluster.data` or the bandwidth of single links",
            "set `sample`, and limit streams with `cluster.transfer.throttle`";
        UnthrottledHints = "unthrottled_hints", Recovery,
            "a sampled run delivers its few hints too soon", "set `cluster.hints.throttle`";
        CoarseTransferThrottle = "coarse_transfer_throttle", Movement,
            "much of a transfer was in its first batch, which is not throttled",
            "lower `cluster.transfer.batch`, or use more and smaller values";
        CoarseRepairThrottle = "coarse_repair_throttle", Recovery,
            "much of the hints or repairs was in the first batch, which is not throttled",
            "use more and smaller values";
        InstantDisk = "instant_disk", Performance,
            "a step slows down a disk that takes no time", "set `cluster.storage.read` and `write`";
        LowPercentile = "low_percentile", LowPercentiles,
            "a percentile below 1 is close to the minimum", "write `p99` rather than `p0.99`";
        LatencyGap = "latency_gap", Latency,
            "the real store would be slower in this situation", "leave a margin in the limit";
        AvailabilityGap = "availability_gap", Availability,
            "the real store would fail more operations in this situation", "avoid it, or leave a margin in the limit";
        RecoveryGap = "recovery_gap", Recovery,
            "the real store would recover later in this situation", "leave a margin in the limit";
        RepairGap = "repair_gap", Repair,
            "the real store's repairs read and send more data", "add their load with a `slow` step";
        MovementGap = "movement_gap", Movement,
            "the real store would delay or abort this membership change", "avoid this situation";
        SiblingsGap = "siblings_gap", Siblings,
            "the real store would keep more siblings", "set `cluster.versioning` to `dotted`";
        ConsistencyGap = "consistency_gap", Consistency,
            "the real store could lose or miss writes in this situation", "change the field that the notice names";
    }
    notes {
        Saturated = "saturated", Warning, "a disk, CPU or link was saturated, or nearly so, over a whole run";
        SaturatedInWindow = "saturated_in_window", Warning, "a resource was saturated, or nearly so, in some windows";
        PredictedOverload = "predicted_overload", Warning, "the client load alone needs most of the disks' time";
        Queueing = "queueing", Warning,
            "requests waited for admission, for stand-ins, or for earlier rows of a trace";
        HarmfulDefault = "harmful_default", Warning, "a default value caused failures or lost writes";
        IneffectiveFaults = "ineffective_faults", Warning,
            "most random faults, or some repetitions of a step, had no effect";
        StepEvent = "step_event", Warning,
            "a step had a side effect or an expected refusal, or a random step was not completed";
        InSomeRuns = "in_some_runs", Warning, "a step or client group was void in some runs, but not in all";
        Gap = "gap", Warning, "the model differs from the real store, but not in a way that favours a pass";
        IdleField = "idle_field", Warning, "a field has no effect in this configuration";
        FieldEffect = "field_effect", Warning, "a field has a consequence that is easily overlooked";
        Approximation = "approximation", Warning, "the model approximates a value, or reaches one of its limits";
        Input = "input", Warning, "a file or an override was read in one of several possible ways, or only in part";
        SampleSize = "small_sample", Warning, "a sampled run is too small to measure some metrics precisely";
        RoughRecovery = "rough_recovery", Warning, "a sampled run is too small to measure the recovery time";
        SampledCase = "sampled_case", Warning, "a bound was met in test cases that are too long to simulate in full";
        InFlight = "in_flight", Warning, "a bound is met in a fault's window, but not with the operations in flight";
        IdleAxis = "idle_axis", Warning, "all values of an axis produced the same runs";
        FaultFree = "fault_free", Warning, "a recommendation rests on runs without faults";
        Estimate = "estimate", Warning, "an estimate of nines rests on an assumption";
        StoredRuns = "stored_runs", Warning, "the runs are incomplete, or come from another build";
        WrongGuarantee = "wrong_guarantee", Warning, "a run violated a guarantee, or the simulator has a seeded bug";
        CheckAddition = "check_addition", Warning, "`check` added faults or a cool-down to the scenario";
        Remark = "remark", Info, "an override made a field invalid, so that field is ignored";
        DerivedDefault = "derived_default", Info, "a default value depends on other fields";
        Skipped = "skipped", Info, "a combination of a sweep's axes is not a valid scenario";
        PartialQuorum = "partial_quorum", Info, "two quorums need not overlap";
        Unguaranteed = "unguaranteed", Info, "the configuration does not guarantee an expected property";
        Assumption = "assumption", Info, "disk latency is not modelled";
        FewIneffectiveFaults = "few_ineffective_faults", Info, "a few random faults had no effect";
        Unnoticed = "unnoticed", Info, "a resource was briefly saturated, but no client was affected";
        FailedOperations = "failed_operations", Info, "the stored latency percentiles include times to failure";
        OfOtherSettings = "of_other_settings", Info, "a notice concerns only settings that were not recommended";
    }
    legacy {
        Untested = "untested", Critical, "something that the scenario asked for did not happen";
        Other = "other", Warning, "an unclassified notice";
    }
}

impl NoticeKind {
    /// Returns every kind, including those of earlier releases.
    pub fn all() -> impl Iterator<Item = NoticeKind> {
        [NoticeKind::DOUBTS, NoticeKind::NOTES, NoticeKind::LEGACY].into_iter().flatten().copied()
    }

    /// Returns the kind with this [name](NoticeKind::name).
    pub fn from_name(name: &str) -> Option<NoticeKind> {
        NoticeKind::all().find(|kind| kind.name() == name)
    }

    /// Renders the two tables in docs/reference/notices.md.
    pub fn reference_tables() -> [String; 2] {
        let mut doubts = String::from("| name | cause | in doubt | remedy |\n|---|---|---|---|\n");
        for kind in NoticeKind::DOUBTS {
            let doubted = kind.doubt().map_or("", Doubt::description);
            doubts += &format!("| `{}` | {} | {doubted} | {} |\n", kind.name(), kind.description(), kind.remedy());
        }

        let mut notes = String::from("| name | meaning |\n|---|---|\n");
        for kind in NoticeKind::NOTES {
            notes += &format!("| `{}` | {} |\n", kind.name(), kind.description());
        }
        [doubts, notes]
    }
}
